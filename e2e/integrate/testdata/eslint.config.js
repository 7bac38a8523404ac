import js from "@eslint/js";
import typescript from "typescript-eslint";

export default [{ ignores: ["surehook-api.ts", "generated"] }, js.configs.recommended, ...typescript.configs.strict];
