package words

import "strings"

// Called says that an agent made a tool call which matches some rules, such as "called DROP TABLE". A name that
// describes an act gets another verb, as in "attempted a database reset". Neither verb claims that the call ran.
func Called(rules string) string {
	first, _, _ := strings.Cut(rules, " ")
	if first == "a" || first == "an" {
		return "attempted " + rules
	}
	return "called " + rules
}
