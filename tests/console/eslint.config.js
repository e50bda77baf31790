import js from "@eslint/js";

const PARSE_MARKUP = [
  "innerHTML",
  "outerHTML",
  "insertAdjacentHTML",
  "setHTMLUnsafe",
  "srcdoc",
  "createContextualFragment",
  "parseFromString",
  "write",
];

export default [
  js.configs.recommended,
  {
    rules: {
      "no-undef": "off", // TypeScript knows the browser's globals, and checks all names.
      "no-eval": "error",
      "no-new-func": "error",
      "no-shadow": "error",
      "prefer-const": "error",
      eqeqeq: ["error", "smart"],
      "max-len": ["error", { code: 100, ignoreStrings: true, ignoreTemplateLiterals: true }],
      "max-lines": ["error", 300],
      "max-lines-per-function": ["error", 60],
      "no-restricted-properties": [
        "error",
        ...PARSE_MARKUP.map((property) => ({
          property,
          message: "Names and records must stay text: use h().",
        })),
      ],
    },
  },
];
