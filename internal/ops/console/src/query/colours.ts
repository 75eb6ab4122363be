// The colours of series, as CSS.

/** named is the number of colours in the style sheet. They differ in every kind of colour vision. */
const named = 6;

/** goldenAngle keeps each new hue far from the previous ones. */
const goldenAngle = 137.508;

/** firstHue puts the first further colours between the named ones. */
const firstHue = 180;

export function colourOf(slot: number): string {
  if (slot < named) return `var(--s${slot + 1})`;
  return `oklch(var(--tone${slot % 2 + 1}) 0.14 ${((firstHue + (slot - named) * goldenAngle) % 360).toFixed(2)})`;
}

/** slotsOf numbers the series. A series keeps its number from before, so a refresh changes no colour. */
export function slotsOf(keys: string[], before: Map<string, number>): Map<string, number> {
  const taken = new Set(keys.map(key => before.get(key)));
  let next = 0;
  const free = () => {
    while (taken.has(next)) next++;
    return next++;
  };
  return new Map(keys.map(key => [key, before.get(key) ?? free()]));
}

/** translucent takes a colour as #rrggbb or as oklch(). */
export function translucent(colour: string): string {
  return colour.startsWith('#') ? colour + '80' : colour.replace(')', ' / 0.5)');
}
