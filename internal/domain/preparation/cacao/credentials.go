package cacao

import (
	"regexp"
	"strings"
)

var (
	// userInfo matches a URL up to the @ after its user and password. JSON may escape the slashes.
	userInfo = regexp.MustCompile(`(\w+:(?:\\?/){2})(?:[^/\s":]*:[^/\s"]*|[^/\s"?#]*)@`)
	// secretParameter matches a parameter of a query whose name says that it holds a credential.
	secretParameter = regexp.MustCompile(`(?i)([?&](?:[\w.-]*(?:token|secret|password|passwd|signature|api[_-]?key|access[_-]?key)|key|sig|pwd|auth)=)[^&#\s"'\\]+`)
)

// removeCredentials removes users, passwords and tokens from the URLs in a text, because many people read a plan.
func (r *reader) removeCredentials(text string) string {
	out := userInfo.ReplaceAllStringFunc(text, func(match string) string {
		if user, isSSH := strings.CutPrefix(match, "ssh://"); isSSH && !strings.Contains(user, ":") {
			return match // In other schemes, a user without a password is often a token.
		}
		return r.dropCredential(match, userInfo)
	})
	return secretParameter.ReplaceAllStringFunc(out, func(match string) string {
		return r.dropCredential(match, secretParameter) + "REDACTED"
	})
}

// dropCredential returns the first group of a match, which is the part before the credential. A variable that is part
// of the credential loses its default.
func (r *reader) dropCredential(match string, pattern *regexp.Regexp) string {
	r.imp.note("Credentials were removed from a URL in the playbook. Whoever performs that step must get them elsewhere.")
	for _, ref := range reference.FindAllString(match, -1) {
		r.secrets[strings.TrimSuffix(strings.TrimPrefix(ref, "__"), "__:value")] = true
	}
	return pattern.FindStringSubmatch(match)[1]
}
