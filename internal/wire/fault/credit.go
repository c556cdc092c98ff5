package fault

import (
	"bytes"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Providers report an empty balance or a spending cap with the statuses 400, 401, 402, 403, 412, 429 and 500, so the
// error itself has to be read. Errors also quote requests. A sentence therefore counts only at the start of a message,
// and QuotesRequest finds out whether the caller has put it there.

// noCreditCodes are in the form of report.codes.
var noCreditCodes = []string{
	"402",
	"billingerror",                                                     // Anthropic
	"insufficientquota", "billinghardlimitreached", "billingnotactive", // OpenAI, and many that copy its API
	"organizationspendlimitexceeded", "projectspendlimitexceeded", "apikeyspendlimitexceeded", // OpenAI
	"organizationusagelimitexceeded", "creditbalanceexhausted", // OpenAI
	"readonlydisabledsubscription", // Azure
	"blockedapiaccess",             // Groq
	"creditlimit",                  // Together
	"exceededcurrentquotaerror",    // Moonshot
	"arrearage",                    // Alibaba
	"insufficientbalance", "insufficientbalanceerror", "insufficientcredits", "insufficientfunds", "paymentrequired",
}

// liteLLMPrefix matches what LiteLLM puts before a provider's message.
const liteLLMPrefix = `litellm\.\w+: (?:[\w.]+: )*\w+ - (?:b')?(?:\{[\w\s":,{]*"message": ?")?`

// disabledSentence is Anthropic's error for a closed account, which cannot spend either.
const disabledSentence = `this organization has been disabled`

// noCreditSentence matches the start of a message in lower case. Its first group is the provider's sentence.
var noCreditSentence = regexp.MustCompile(`^(?:` + liteLLMPrefix + `)?(` + strings.Join([]string{
	disabledSentence,
	`your credit balance is too low to access`,                                          // Anthropic
	`you have reached your (?:specified )?(?:workspace )?api usage limits`,              // Anthropic
	`you're out of extra usage`,                                                         // Anthropic
	`your account is not active, please check your billing`,                             // OpenAI
	`your prepayment credits are depleted`,                                              // Gemini
	`your (?:project|billing account) has exceeded its (?:monthly )?spending cap`,       // Gemini
	`this api method requires billing to be enabled`,                                    // Vertex AI
	`model access is denied due to invalid_payment_instrument`,                          // Bedrock
	`key limit exceeded \(`,                                                             // OpenRouter
	`your team \S+ has either used all available credits`,                               // xAI
	`account \S+ is suspended, possibly due to reaching the monthly spending limit`,     // Fireworks
	`budget has been exceeded! (?:current cost|key=|team=)`,                             // LiteLLM; callers choose its other budgets
	`insufficient (?:account )?(?:balance|credits|funds)(?: or no resource package)?\b`, // DeepSeek, Z.ai, MiniMax and others
}, "|") + `)`)

// saysNoCredit reports whether a response is an error about an empty balance, a spending cap or a disabled account.
func saysNoCredit(r Response) bool {
	switch {
	case r.Status == http.StatusPaymentRequired:
		return true
	case r.Status == http.StatusFailedDependency:
		return false // The error may come from the caller's own MCP server.
	case r.Status < http.StatusBadRequest && !r.Trouble.Failed && !r.Trouble.Invalid:
		return false
	}
	report := readReport(r)
	return report.isDisabled || report.hasNoCreditCode() || report.findNoCreditSentence() != ""
}

func (r *report) hasNoCreditCode() bool {
	if containsAny(r.text, "#token-limit", "allocated quota") {
		return false // Alibaba uses OpenAI's code for its limit on tokens per minute.
	}
	return slices.ContainsFunc(r.codes, func(code string) bool { return slices.Contains(noCreditCodes, code) })
}

// findNoCreditSentence looks only at the first message, because later lines can be anything that the error quotes.
func (r *report) findNoCreditSentence() string {
	match := noCreditSentence.FindStringSubmatch(r.text)
	if match == nil {
		return ""
	}
	return match[1]
}

// QuotesRequest reports whether a response of the kind NoCredit may only be repeating the caller's words. For example,
// Anthropic begins an error with the name of an unknown field. listParts returns everything that the caller has sent,
// or nil if that is no longer known. It is called only if neither the status nor a code settles the question.
func QuotesRequest(status int, data []byte, listParts func() [][]byte) bool {
	if status == http.StatusPaymentRequired || status == http.StatusTooManyRequests {
		return false
	}
	report := readReport(Response{Data: data})
	found := report.findNoCreditSentence()
	if found == "" || report.hasNoCreditCode() {
		return false
	}
	sentence := keepLetters([]byte(found))
	parts := listParts()
	return parts == nil || slices.ContainsFunc(parts, func(part []byte) bool { return bytes.Contains(keepLetters(part), sentence) })
}

// keepLetters returns the letters from a to z of a text in lower case, after decoding JSON's escapes.
func keepLetters(text []byte) []byte {
	var letters []byte
	for len(text) > 0 {
		character, size := decodeCharacter(text)
		text = text[size:]
		character = unicode.ToLower(character)
		if character >= 'a' && character <= 'z' {
			letters = append(letters, byte(character))
		}
	}
	return letters
}

// decodeCharacter returns the first character of a text, and its length. An escape such as \n counts as a space.
func decodeCharacter(text []byte) (character rune, size int) {
	const unicodeEscape = len(`\u0041`)
	if text[0] != '\\' || len(text) == 1 {
		return utf8.DecodeRune(text)
	}
	if text[1] == 'u' && len(text) >= unicodeEscape {
		code, err := strconv.ParseUint(string(text[2:unicodeEscape]), 16, 16)
		if err == nil {
			return rune(code), unicodeEscape
		}
	}
	return ' ', len(`\n`)
}
