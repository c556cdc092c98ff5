package sensitive

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
)

// Credential is the category of secrets whose form does not tell who issued them.
const Credential = "credential"

const (
	// issuers are the services after which people name a variable such as MISTRAL_KEY.
	issuers = `openai|anthropic|claude|gemini|azure|aws|bedrock|cerebras|[cm][a-z]{1,5}tral|cohere|dashscope|deepinfra|deepseek|featherless|fireworks|` +
		`friendli|github|groq|litellm|minimax|moonshot|nebius|novita|nvidia|ollama|openrouter|perplexity|sambanova|together|volcengine|wandb|[xz]ai`
	// secretName matches the end of a name that says that its value is a secret. Names such as cache_key and
	// next_page_token do not.
	secretName = `(?i:(?:api|access|secret|account|master|subscription)[ _.-]?key|azurekey` +
		`|(?:api|access|auth|bearer|refresh|security|session)[ _.-]?token|(?:api|app|client|signing|webhook)[ _.-]?secret` +
		`|(?:` + issuers + `)(?:_ai)?[ _.-]?(?:key|token|secret)|bearer)`
	// nameEnd finds the places where secretName can end. Scanning for so few words is faster.
	nameEnd = `(?:[Kk]ey|KEY|[Tt]oken|TOKEN|[Ss]ecret|SECRET|[Bb]earer)`
	// assignment matches what stands between a name and its value in prose, code, commands, JSON, YAML and XML.
	assignment = `(?:_?\d|Credential| is|: str|: string|\n {1,16}value)?(?:[ \t"'\x60:=>,(\]*]|\\{1,7}["']){1,24}`

	namedAlphabet = dashes | base64 | dots | tilde
	minNamed      = 24 // characters of a value
	judgedNamed   = 64 // characters by which a longer value is judged
)

var endsWithSecretName = regexp.MustCompile(secretName + assignment + `$`)

// namedRule finds a secret of any form by the name in front of it.
var namedRule = Rule{
	Category: Credential,
	Regexp:   nameEnd + assignment + formatRun(namedAlphabet, minNamed, judgedNamed),
	Check:    checkNamedValue,
	Rest:     namedAlphabet,
	named:    true,
}

// formatRun returns an expression for a run of characters.
func formatRun(a Alphabet, least, most int) string {
	return fmt.Sprintf("%s{%d,%d}", a.formatRegexp(), least, most)
}

// sampleClaims is how the claims begin in the JWT that tutorials copy from jwt.io.
const sampleClaims = ".eyJzdWIiOiIxMjM0NTY3ODkw"

func checkNamedValue(before, match, after []byte) bool {
	start := namedAlphabet.findLastRun(match)
	value := match[start:]
	if len(value) < judgedNamed && !namedAlphabet.endsBefore(value, after) {
		return false
	}
	if isShortened(after) || byteAt(after, 0) == '(' || !isGenerated(value) || bytes.Contains(value, []byte(sampleClaims)) {
		return false
	}
	name := slices.Concat(before, match[:start])
	return endsWithSecretName.Match(name) && !isInSignedLink(name)
}

// isShortened reports whether an ellipsis follows a value.
func isShortened(after []byte) bool {
	return bytes.HasPrefix(after, []byte("...")) || bytes.HasPrefix(after, []byte("…"))
}

// linkParameter matches the names of the parameters that have a key's ID or a session token in a presigned link. Such
// a link is made to be shared, and these values are useless without the secret key.
var linkParameter = regexp.MustCompile(`(?i)(?:x-amz-(?:credential|security-token)|(?:[?&]|&amp;|\\u0026|%3F|%26)AWSAccessKeyId)(?:=|%3D|\\u003d)$`)

func isInSignedLink(before []byte) bool { return linkParameter.Match(before) }
