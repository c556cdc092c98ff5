package field

import "regexp"

var label = regexp.MustCompile(`^[a-z][a-z0-9_-]{0,63}$`)

// Label checks a name that expressions refer to, such as that of a regression case.
func Label(s string) string {
	if s == "" || label.MatchString(s) {
		return ""
	}
	return "must start with a letter and contain only lowercase letters, digits, - and _ (at most 64 characters)"
}
