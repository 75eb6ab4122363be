// What the browser keeps between visits.

/** recall returns a stored text, or an empty one. */
export function recall(name: string): string {
  try {
    return localStorage.getItem('quorate-' + name) ?? '';
  } catch {
    return ''; // the browser keeps nothing for this page
  }
}

export function store(name: string, text: string): void {
  try {
    localStorage.setItem('quorate-' + name, text);
  } catch {
    // Storage is full or turned off. The console works without it.
  }
}
