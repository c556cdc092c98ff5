package sensitive

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
)

const (
	judgedToken = 128 // characters by which a longer token is judged
)

// tokenFormat describes tokens that consist of a prefix and at least some characters of an alphabet. Issuers lengthen
// their tokens, so there is no maximum.
type tokenFormat struct {
	category, prefix string
	alphabet         Alphabet
	least            int
	kind             prefixKind
}

type prefixKind uint8

const (
	distinctive prefixKind = iota
	ambiguous              // It also occurs in names and in encoded data, so the token must look random.
	mixedCase              // Manuals put words behind it, so the token must pass mixesCases.
)

// tokenFormats and secretRules cover the providers and clouds that Andon supports, and services that coding agents use.
// Mistral, DeepInfra and others issue keys without a prefix, which namedRule finds.
//
// The rules of Gitleaks and Betterleaks (https://github.com/betterleaks/betterleaks) are the reference for most formats.
var tokenFormats = []tokenFormat{
	{"openai", `sk-(?:proj|svcacct|admin|None)-`, dashes, 40, distinctive},
	{"anthropic", `sk-ant-[a-z]{2,10}\d\d-`, dashes, 40, distinctive},
	{"openrouter", `sk-or-v\d-`, alphanumeric, 64, distinctive},
	{"groq", `gsk_`, alphanumeric, 40, distinctive},
	{"xai", `xai-`, dashes, 60, ambiguous},
	{"perplexity", `pplx-`, alphanumeric, 40, distinctive},
	{"cerebras", `csk-`, alphanumeric, 40, distinctive},
	{"together", `tgp_v\d_`, dashes, 40, distinctive},
	{"nvidia", `nvapi-`, dashes, 60, distinctive},
	{"wandb", `wandb_v\d_`, dashes, 60, distinctive},
	{"huggingface", `(?:hf_(?:oauth_)?|api_org_)`, alphanumeric, 34, distinctive},
	{"fireworks", `fw_`, alphanumeric, 22, ambiguous},
	{"friendli", `flp_`, alphanumeric, 40, ambiguous},
	{"vercel", `vc[aikpr]_`, dashes, 50, ambiguous},
	{"replicate", `r8_`, dashes, 37, ambiguous},
	{"runpod", `rpa_`, alphanumeric, 46, distinctive},
	{"jina", `jina_`, dashes, 60, ambiguous},
	{"tavily", `tvly-`, dashes, 32, ambiguous},
	{"langsmith", `lsv2_(?:pt|sk)_`, dashes, 43, ambiguous},
	{"pinecone", `pcsk_`, dashes, 60, mixedCase},
	{"devin", `apk_(?:user_)?`, base64, 80, ambiguous},
	{"devin", `cog_`, alphanumeric, 52, ambiguous},
	{"sourcegraph", `sgp_`, dashes, 40, ambiguous},
	{"andon", `ak_`, dashes, 26, ambiguous},
	{"andon", `o[pt]_`, dashes, 43, ambiguous},
	// DeepSeek, DashScope, MiniMax, Novita, LiteLLM and many other servers imitate OpenAI's prefix.
	{Credential, `sk[-_]`, dashes, 22, ambiguous},
	{Credential, `whsec_`, base64, 32, distinctive},
	{"google", `AQ\.`, dashes, 48, ambiguous},
	{"google", `ya29\.`, dashes | dots, 40, distinctive}, // access tokens
	{"google", `1//0`, dashes, 40, ambiguous},            // refresh tokens
	{"aws", `ABSK`, base64, 100, ambiguous},              // Bedrock's long-term API keys
	{"aws", `bedrock-api-key-`, base64, 60, distinctive},
	{"aws", `(?:IQoJb3JpZ2luX2V|F[Qw]oGZXIvYXdz)`, base64, 100, distinctive}, // session tokens
	// Entra ID's access tokens are JWTs with x5t or nonce in their header.
	{"azure", `eyJ0eXAiOiJKV1QiLCJ(?:hbGciOiJSUzI1NiIsIng1dCI6|ub25jZSI6)`, dashes | dots, 100, distinctive},
	{"github", `gh[pousr]_`, alphanumeric, 36, distinctive},
	{"github", `gh[pousr]_\d{1,20}_`, dashes | dots, 36, distinctive}, // an app's ID and a JWT
	{"github", `github_pat_`, dashes, 82, distinctive},
	{"gitlab", `gl(?:pat|dt|rt|ptt|cbt|oas|soat|agent)-`, dashes | dots, 20, distinctive},
	{"slack", `(?:xox[abceprs]|xapp)-\d`, dashes, 20, distinctive},
	{"stripe", `[sr]k_live_`, alphanumeric, 20, distinctive},
	{"npm", `npm_`, alphanumeric, 36, distinctive},
	{"pypi", `pypi-AgE`, dashes, 50, distinctive},
	{"docker", `dckr_[op]at_`, dashes, 27, mixedCase},
	{"supabase", `sbp_(?:oauth_|v\d_)?`, alphanumeric, 40, distinctive},
	{"supabase", `sb_secret_`, dashes, 31, mixedCase},
	{"vault", `hv[bsr]\.`, dashes, 24, ambiguous},
}

var secretRules = append(listTokenRules(), otherRules...)

// otherRules find secrets of a fixed length, and those without a prefix.
var otherRules = []Rule{
	{Category: "openai", Regexp: `sk-[A-Za-z0-9]{48}|ek_[0-9a-f]{32}`, Check: checkToken},
	{Category: "google", Regexp: `AIza[\w-]{35}|GOCSPX-[\w-]{28}`, Check: checkToken},
	{Category: "databricks", Regexp: `dapi[0-9a-f]{32}`, Check: checkGeneratedToken},
	newKeyWithIDRule("zai", `[A-Za-z0-9]{16}`),
	newKeyWithIDRule("ollama", `[\w-]{24}`),
	{Category: "aws", Regexp: awsKeyID, Check: checkAWSKeyID},
	{Category: "aws", Regexp: awsKeyID + `[\t ,:"']{1,4}[A-Za-z0-9+/]{40}`, Check: checkAWSKeyPair, Rest: base64, named: true},
	{Category: "azure", Regexp: `AccountKey=[A-Za-z0-9+/]{86}`, Check: checkStorageKey, Rest: base64, named: true},
	// Keys of Azure OpenAI, Foundry and other services, and client secrets of Entra ID, have their marks in the middle.
	{Category: "azure", Regexp: `JQQJ9[A-Za-z0-9]{27}`, Check: checkLead(maxLead), Rest: base64, lead: maxLead},
	{Category: "azure", Regexp: `7Q~[\w~.-]{31}|[89]Q~[\w~.-]{34}`, Check: checkLead(3), lead: 3},
	namedRule,
	privateKeyRule,
}

func listTokenRules() (rules []Rule) {
	for _, f := range tokenFormats {
		rules = append(rules, Rule{
			Category: f.category,
			Regexp:   f.prefix + formatRun(f.alphabet, f.least, judgedToken),
			Check:    f.checkMatch,
			Rest:     f.alphabet,
		})
	}
	return rules
}

// elementID matches the IDs in the HTML that scikit-learn writes into notebooks.
var elementID = regexp.MustCompile(`^sk-[0-9a-f]{8}-[0-9a-f]{4}-`)

// checkMatch accepts a token where it ends, or once it is long enough to be judged.
func (f tokenFormat) checkMatch(before, match, after []byte) bool {
	if len(match) < judgedToken && !f.alphabet.endsBefore(match, after) {
		return false
	}
	if !beginsWord(before) || isPlaceholder(match) || isInSignedLink(before) {
		return false
	}
	switch f.kind {
	case distinctive:
		return true
	case mixedCase:
		return mixesCases(match[len(match)-f.least:])
	}
	isInData := f.alphabet.has(byteAt(before, -1)) && f.alphabet.has(byteAt(before, -2)) && !endsWithEscape(before)
	return !isInData && isGenerated(match) && !elementID.Match(match)
}

// endsWithEscape reports whether a text ends with an escape such as \n, %3D or \u003d.
func endsWithEscape(text []byte) bool {
	return byteAt(text, -2) == '\\' || byteAt(text, -3) == '%' || byteAt(text, -6) == '\\' && byteAt(text, -5) == 'u'
}

func beginsWord(before []byte) bool {
	return !isAlphanumeric(byteAt(before, -1)) || endsWithEscape(before)
}

// checkToken accepts a token of fixed length that is neither part of a longer word nor a placeholder.
func checkToken(before, match, after []byte) bool {
	return beginsWord(before) && !isAlphanumeric(byteAt(after, 0)) && !isPlaceholder(match)
}

func checkGeneratedToken(before, match, after []byte) bool {
	return checkToken(before, match, after) && isGenerated(match)
}

// The keys of Z.ai and Ollama have no prefix, but begin with an ID of hexadecimal digits and a dot. Their expressions
// match only the end of that ID, because following every run of such digits makes the whole search much slower.
const (
	keyIDDigits  = 32
	keyIDMatched = 3
	keyIDLead    = keyIDDigits - keyIDMatched
)

func newKeyWithIDRule(category, secret string) Rule {
	const format = `[0-9a-f]{%d}\.%s`
	return Rule{
		Category: category,
		Regexp:   fmt.Sprintf(format, keyIDMatched, secret),
		Check:    checkKeyWithID,
		lead:     keyIDLead,
	}
}

// checkKeyWithID accepts an ID, a dot and a secret. A file name or a host name that begins with a hash has the same
// shape, and so has the ID of a trace with that of a span.
func checkKeyWithID(before, match, after []byte) bool {
	start := len(before) - keyIDLead
	if start < 0 || len(bytes.TrimLeft(before[start:], "0123456789abcdef")) > 0 {
		return false
	}
	secret := match[dashes.findLastRun(match):]
	if (dashes | dots).Continues(after) || !mixesCases(secret) {
		return false
	}
	return checkGeneratedToken(before[:start], slices.Concat(before[start:], match), after)
}

const awsKeyID = `(?:AKIA|ASIA|ABIA|ACCA)[A-Z0-9]{16}`

// signatureScope matches the start of the date that follows a key's ID in a signed link, form or header.
var signatureScope = regexp.MustCompile(`^(?:\\?/|%2[Ff])20\d`)

func checkAWSKeyID(before, match, after []byte) bool {
	return checkToken(before, match, after) && !isInSignedLink(before) && !signatureScope.Match(after)
}

// checkAWSKeyPair accepts a secret key directly after its ID, as in the CSV file from AWS's console.
func checkAWSKeyPair(_, match, after []byte) bool {
	secret := match[base64.findLastRun(match):]
	return !base64.Continues(after) && hasBothCases(secret) && isGenerated(secret)
}

func checkStorageKey(_, match, _ []byte) bool { return isGenerated(match) }

const (
	// leadAlphabet has the characters in front of the mark of a secret, and maxLead is their largest number.
	leadAlphabet = dashes | dots | tilde
	maxLead      = 52
)

// checkLead returns the check for a secret that begins this many bytes before the match.
func checkLead(lead int) func(before, match, after []byte) bool {
	return func(before, match, _ []byte) bool {
		return CountLead(before) >= lead && !isPlaceholder(match)
	}
}

// CountLead returns how many of the last bytes of a text can be the start of a secret whose mark is still to come.
func CountLead(text []byte) int {
	text = text[max(0, len(text)-maxLead):]
	return len(text) - leadAlphabet.findLastRun(text)
}
