package sensitive

import "bytes"

// PrivateKey is the category of PEM private keys. Their rule matches only the beginning of a key.
const PrivateKey = "private-key"

const keyLabel = `[A-Z0-9 ]{0,20}PRIVATE KEY(?: BLOCK)?-----`

// PrivateKeyLines matches the rest of a private key, along with any other long run of Base64.
const PrivateKeyLines = `[A-Za-z0-9+/]{64}|[A-Za-z0-9+/=]{1,63}(?:\s|\\[rn]){0,16}-----END ` + keyLabel

// The rules of Gitleaks (https://github.com/gitleaks/gitleaks, MIT license) are the reference for key formats.
var secretRules = []Rule{
	{"openai", `sk-(?:proj|svcacct|admin|None)-[\w-]{40,250}`, checkDashedToken},
	{"openai", `sk-[A-Za-z0-9]{48}`, checkToken},
	{"anthropic", `sk-ant-[a-z]{3,5}\d\d-[\w-]{40,250}`, checkDashedToken},
	{"openrouter", `sk-or-v1-[0-9a-f]{64}`, checkToken},
	{"google", `AIza[\w-]{35}`, checkToken},
	{"aws", `(?:AKIA|ASIA|ABIA|ACCA)[A-Z0-9]{16}`, checkToken},
	{"azure", `AccountKey=[A-Za-z0-9+/]{86}==`, checkPlaceholder},
	{"huggingface", `(?:hf|api_org)_[A-Za-z0-9]{34,40}`, checkToken},
	{"stripe", `[sr]k_live_[A-Za-z0-9]{20,247}`, checkToken},
	{"github", `gh[pousr]_[A-Za-z0-9]{36,251}|github_pat_\w{82}`, checkToken},
	{"gitlab", `gl(?:pat|dt|rt|ptt)-[\w-]{20,300}(?:(?:\.[0-9a-z]{2})?\.[0-9a-z]{9})?`, checkDashedToken},
	{"slack", `(?:xox[abeprs]|xapp)-\d[\w-]{20,250}`, checkDashedToken},
	{"npm", `npm_[A-Za-z0-9]{36}`, checkToken},
	{"pypi", `pypi-AgE[\w-]{50,1000}`, checkDashedToken},
	// The label alone is common in code that parses keys, so key material must follow it.
	{PrivateKey, `-----BEGIN ` + keyLabel + `[\t\n\r -~]{0,160}[A-Za-z0-9+/]{40}`, checkPlaceholder},
}

// checkToken accepts a token that is neither part of a longer word nor a placeholder.
func checkToken(before, match, after []byte) bool {
	followsEscape := byteAt(before, -2) == '\\' || byteAt(before, -3) == '%' // such as \n or %3D
	return (followsEscape || !isAlphanumeric(byteAt(before, -1))) && !isAlphanumeric(byteAt(after, 0)) && checkPlaceholder(before, match, after)
}

// checkDashedToken is checkToken for a token of varying length that can contain dashes and underscores.
func checkDashedToken(before, match, after []byte) bool {
	next := byteAt(after, 0)
	return next != '-' && next != '_' && checkToken(before, match, after)
}

// checkPlaceholder rejects a match that contains EXAMPLE, or has fewer than six different characters among its last 16.
func checkPlaceholder(_, match, _ []byte) bool {
	last, different := match[len(match)-16:], 0
	for i, c := range last {
		if bytes.IndexByte(last, c) == i {
			different++
		}
	}
	return different >= 6 && !bytes.Contains(match, []byte("EXAMPLE"))
}
