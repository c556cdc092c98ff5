package hook

// GeminiCLILimit says when Gemini CLI sends no checks although it has Andon's managed settings. No gateway can notice
// that, so the printed settings state it.
const GeminiCLILimit = "In an untrusted folder, Gemini CLI asks only if the user has Andon's extension. " +
	"Its users can turn off both the hooks and the extension, and its container sandbox may have neither."

// CopilotCLILimit says the same about Copilot CLI.
const CopilotCLILimit = "Copilot CLI ignores its policy file unless root owns it and nobody else can write to it. " +
	"A user's own hook can change a call that Andon has allowed, unless its managed-settings.json sets allowManagedHooksOnly."
