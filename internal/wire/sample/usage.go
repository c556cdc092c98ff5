package sample

import "andon/internal/wire"

// Usage returns the tokens that the whole answer to a POST request reports; zero if it reports none.
func Usage(path string, answer []byte) (u wire.Usage) {
	if w, rt, ok := match(path); ok {
		w.Usage(rt, answer, &u)
	}
	return u
}

// ReadModel returns the name of the model in the whole response to a POST request, or "" if it names none.
func ReadModel(path string, response []byte) string {
	var outcome wire.Outcome
	if w, rt, ok := match(path); ok {
		w.Outcome(rt, response, &outcome)
	}
	return outcome.Model
}
