package hook

// GeminiCLILimit says when Gemini CLI sends no checks although it has Andon's managed settings. No gateway can notice
// that, so the printed settings and the assessments of corrections state it.
const GeminiCLILimit = "In an untrusted folder, Gemini CLI asks only if the user has Andon's extension. " +
	"Its users can turn off both the hooks and the extension, and its container sandbox may have neither."
