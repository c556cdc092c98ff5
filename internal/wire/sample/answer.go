package sample

import (
	"andon/internal/wire"
)

// Headers returns the headers that a POST request needs beside its content type and a key.
func Headers(path string) map[string]string {
	if w, _, ok := match(path); ok && w.Traits().VersionHeader != "" {
		return map[string]string{w.Traits().VersionHeader: w.Traits().Version}
	}
	return nil
}

// Answers reports whether a POST request to the path is answered with what a model generates.
func Answers(path string) bool {
	_, rt, ok := match(path)
	return ok && rt.Op == wire.OpGenerate
}

// IsCutOff reports whether a response ended because it reached a token limit.
func IsCutOff(path string, response []byte) bool {
	var outcome wire.Outcome
	if w, rt, ok := match(path); ok {
		w.Outcome(rt, response, &outcome)
	}
	return outcome.HasReachedLimit()
}

// Said is a whole answer, in the same form for all wires.
type Said struct {
	Text      string   // for the reader: without reasoning and tool calls
	Tools     []string // names of the tools that it calls
	Arguments string   // of all these calls, joined
	Refused   bool     // the model or the provider's own filter has refused
}

// ReadAnswer reads the whole answer to a POST request, or its error.
func ReadAnswer(path string, answer []byte) (s Said) {
	w, rt, ok := match(path)
	if !ok {
		return s
	}
	var text, arguments, scratch []byte
	for _, p := range w.AppendPieces(nil, rt, answer, &scratch) {
		switch {
		case p.Spelled:
		case p.Kind == wire.PieceText, p.Kind == wire.PieceRefusal:
			text = append(text, p.Text...)
		case p.Kind == wire.PieceToolName:
			s.Tools = append(s.Tools, string(p.Text))
		case p.Kind == wire.PieceToolArguments:
			arguments = append(arguments, p.Text...)
		}
	}
	s.Text, s.Arguments, s.Refused = string(text), string(arguments), w.Trouble(rt, answer).Refusal != ""
	return s
}
