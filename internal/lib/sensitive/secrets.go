package sensitive

import "regexp"

const (
	judgedToken  = 128 // characters by which a longer token is judged
	maxUnchecked = 256 // characters of a token that an expression without a check matches
)

// secretRules covers the providers and clouds that Andon supports, and services that coding agents use. Mistral, DeepInfra
// and others issue keys without a prefix, which namedRule finds.
//
// The rules of Gitleaks and Betterleaks (https://github.com/betterleaks/betterleaks) are the reference for most formats.
// Issuers lengthen their tokens, so a rule with a distinctive prefix has no maximum length.
var secretRules = []Rule{
	newTokenRule("openai", `sk-(?:proj|svcacct|admin|None)-`, dashes, 40),
	{Category: "openai", Regexp: `sk-[A-Za-z0-9]{48}|ek_[0-9a-f]{32}`, Check: checkToken},
	newTokenRule("anthropic", `sk-ant-[a-z]{2,10}\d\d-`, dashes, 40),
	newTokenRule("openrouter", `sk-or-v\d-`, alphanumeric, 64),
	newTokenRule("groq", `gsk_`, alphanumeric, 40),
	newAmbiguousRule("xai", `xai-`, dashes, 60),
	newTokenRule("perplexity", `pplx-`, alphanumeric, 40),
	newTokenRule("cerebras", `csk-`, alphanumeric, 40),
	newTokenRule("together", `tgp_v\d_`, dashes, 40),
	newTokenRule("nvidia", `nvapi-`, dashes, 60),
	newTokenRule("wandb", `wandb_v\d_`, dashes, 60),
	newTokenRule("huggingface", `(?:hf_(?:oauth_)?|api_org_)`, alphanumeric, 34),
	newAmbiguousRule("fireworks", `fw_`, alphanumeric, 22),
	newAmbiguousRule("friendli", `flp_`, alphanumeric, 40),
	newAmbiguousRule("vercel", `vc[aikpr]_`, dashes, 50),
	newAmbiguousRule("andon", `ak_`, dashes, 26),
	newAmbiguousRule("andon", `o[pt]_`, dashes, 43),
	// DeepSeek, DashScope, MiniMax, Novita, LiteLLM and many other servers imitate OpenAI's prefix.
	newAmbiguousRule(Credential, `sk[-_]`, dashes, 22),
	newTokenRule(Credential, `whsec_`, base64, 32),

	{Category: "google", Regexp: `AIza[\w-]{35}|GOCSPX-[\w-]{28}`, Check: checkToken},
	newAmbiguousRule("google", `AQ\.`, dashes, 48),
	newTokenRule("google", `ya29\.`, dashes|dots, 40), // access tokens
	newAmbiguousRule("google", `1//0`, dashes, 40),    // refresh tokens

	{Category: "aws", Regexp: awsKeyID, Check: checkAWSKeyID},
	{Category: "aws", Regexp: awsKeyID + `[\t ,:"']{1,4}[A-Za-z0-9+/]{40}`, Check: checkAWSKeyPair, Rest: base64, named: true},
	newAmbiguousRule("aws", `ABSK`, base64, 100), // Bedrock's long-term API keys
	newTokenRule("aws", `bedrock-api-key-`, base64, 60),
	newTokenRule("aws", `(?:IQoJb3JpZ2luX2V|F[Qw]oGZXIvYXdz)`, base64, 100), // session tokens

	{Category: "azure", Regexp: `AccountKey=[A-Za-z0-9+/]{86}`, Check: checkStorageKey, Rest: base64, named: true},
	// Keys of Azure OpenAI, Foundry and other services, and client secrets of Entra ID, have their marks in the middle.
	{Category: "azure", Regexp: `JQQJ9[A-Za-z0-9]{27}`, Check: checkLead(maxLead), Rest: base64, lead: maxLead},
	{Category: "azure", Regexp: `7Q~[\w~.-]{31}|[89]Q~[\w~.-]{34}`, Check: checkLead(3), lead: 3},
	// Entra ID's access tokens are JWTs with x5t or nonce in their header.
	newTokenRule("azure", `eyJ0eXAiOiJKV1QiLCJ(?:hbGciOiJSUzI1NiIsIng1dCI6|ub25jZSI6)`, dashes|dots, 100),

	newTokenRule("github", `gh[pousr]_`, alphanumeric, 36),
	newTokenRule("github", `gh[pousr]_\d{1,20}_`, dashes|dots, 36), // an app's ID and a JWT
	newTokenRule("github", `github_pat_`, dashes, 82),
	newTokenRule("gitlab", `gl(?:pat|dt|rt|ptt|cbt|oas|soat|agent)-`, dashes|dots, 20),
	newTokenRule("slack", `(?:xox[abceprs]|xapp)-\d`, dashes, 20),
	newTokenRule("stripe", `[sr]k_live_`, alphanumeric, 20),
	newTokenRule("npm", `npm_`, alphanumeric, 36),
	newTokenRule("pypi", `pypi-AgE`, dashes, 50),
	namedRule,
	privateKeyRule,
}

// SecretRests matches what the expressions of ListUnchecked leave of private keys and long tokens, along with any
// other long run of such characters.
var SecretRests = []string{
	`[A-Za-z0-9+/]{64}|[A-Za-z0-9+/=]{1,63}(?:\s|\\[rn]){0,16}-----END ` + keyLabel,
	`(?:[\w+/=.~-]|\\/){256}`,
}

// wordStart is beginsWord as an expression.
const wordStart = `(?:\b|_|\\\w|%\w\w|\\u\w{4})`

// newTokenRule returns the rule for a prefix and at least this many characters of an alphabet.
func newTokenRule(category, prefix string, a Alphabet, least int) Rule {
	check := func(before, match, after []byte) bool {
		isJudged := len(match) >= judgedToken || a.endsBefore(match, after)
		return isJudged && beginsWord(before) && !isPlaceholder(match) && !isInSignedLink(before)
	}
	return Rule{
		Category:  category,
		Regexp:    prefix + formatRun(a, least, judgedToken),
		Check:     check,
		Rest:      a,
		unchecked: wordStart + prefix + formatRun(a, least, maxUnchecked),
	}
}

// elementID matches the IDs in the HTML that scikit-learn writes into notebooks.
var elementID = regexp.MustCompile(`^sk-[0-9a-f]{8}-[0-9a-f]{4}-`)

// newAmbiguousRule is newTokenRule for a short prefix, which also occurs in names and in encoded data.
func newAmbiguousRule(category, prefix string, a Alphabet, least int) Rule {
	rule := newTokenRule(category, prefix, a, least)
	isToken := rule.Check
	rule.Check = func(before, match, after []byte) bool {
		isInData := a.has(byteAt(before, -1)) && a.has(byteAt(before, -2)) && !endsWithEscape(before)
		return !isInData && isToken(before, match, after) && isGenerated(match) && !elementID.Match(match)
	}
	return rule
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
