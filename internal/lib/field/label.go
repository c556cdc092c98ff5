package field

import "regexp"

var label = regexp.MustCompile(`^[a-z][a-z0-9_-]{0,63}$`)

// Label checks a name that expressions refer to, such as that of a regression case.
func Label(s string) string {
	if s == "" || label.MatchString(s) {
		return ""
	}
	return "has to be up to 64 lower-case letters, digits, - and _, and begin with a letter"
}
