// What the tests use of Node.js.
declare module 'node:test' {
  export function test(name: string, body: () => void | Promise<void>): void;
  export const mock: { timers: { enable(options: { apis: string[]; now?: number }): void; tick(ms: number): void; reset(): void } };
}
declare module 'node:assert/strict' {
  const assert: {
    equal(actual: unknown, expected: unknown, message?: string): void;
    deepEqual(actual: unknown, expected: unknown, message?: string): void;
    rejects(promise: Promise<unknown>, expected: (error: Error) => boolean): Promise<void>;
    throws(run: () => unknown, expected: SyntaxErrorConstructor): void;
  };
  export default assert;
}
declare module 'node:process' {
  export const env: Record<string, string | undefined>;
}
