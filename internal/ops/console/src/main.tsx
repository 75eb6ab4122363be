import { render } from 'preact';
import { follow } from './address';
import { Frame } from './frame';
import './console.css';

follow();
const root = document.getElementById('console')!;
root.replaceChildren(); // the bar that is painted while this script loads
render(<Frame />, root);
