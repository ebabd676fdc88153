// What worker.js uses of lab.js, which Emscripten generates.
export default function createLab(options: { printErr: (line: string) => void }): Promise<{
  ccall(name: string, result: "string", types: ["string"], values: [string]): string;
}>;
