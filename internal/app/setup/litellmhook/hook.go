// Package litellmhook holds the Python file that makes LiteLLM ask Andon before every call to a deployment.
// Package guardrail describes the checks that it sends, and test/realtest runs it in the real LiteLLM.
package litellmhook

import _ "embed"

// FileName is the name under which LiteLLM's configuration refers to the hook.
const FileName = "andon_guardrail.py"

// Source is the content of the file.
//
//go:embed andon_guardrail.py
var Source string
