package agenthooks

import (
	"os"
	"path/filepath"

	"andon/internal/wire/hook"
)

// GeminiExtensionFolder is where Gemini CLI looks for the extension. It has no such folder for the whole machine.
const GeminiExtensionFolder = "~/.gemini/extensions/andon"

const geminiManifest = `{
  "name": "andon",
  "version": "1.0.0",
  "description": "Asks Andon before each prompt and tool call, also in untrusted folders."
}
`

// WriteGeminiExtension writes an extension with the hooks of Gemini CLI's settings into a folder, and replaces the
// files of an earlier one. In an untrusted folder, Gemini CLI drops the hooks of all settings files, including the
// managed ones, but still runs those of extensions.
//
// The files have no secrets, and are readable for everyone so that users can share one copy.
func WriteGeminiExtension(folder string, gateway Gateway) error {
	if err := os.MkdirAll(filepath.Join(folder, "hooks"), 0o755); err != nil {
		return err
	}
	// Gemini CLI expands no variables in this file, so the hooks inherit the API key from its environment.
	hooks := formatJSON(settings{Hooks: listGeminiHooks(formatCommand(gateway, hook.GeminiCLI), nil)})
	if err := os.WriteFile(filepath.Join(folder, "hooks", "hooks.json"), []byte(hooks), 0o644); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(folder, "gemini-extension.json"), []byte(geminiManifest), 0o644)
}
