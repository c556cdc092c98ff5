package markcheck

import (
	"bytes"
	"encoding/json/jsontext"
	"io"
	"slices"
	"strings"

	"andon/internal/domain/monitoring/mark"
	"andon/internal/wire"
)

// This file checks a response's form: whether its JSON is valid, and whether it ended at its token limit.

// Limits of one response. Beyond them, its JSON stays unchecked.
const (
	maxJSONBytes = 64 << 10
	maxJSONTexts = 128
)

// form has what a response has shown of its form so far.
type form struct {
	wantsJSON   bool
	hasOwnLimit bool

	outcome    wire.Outcome
	callsTools bool
	isPartial  bool // The caller did not get its end.

	arguments  []text
	answers    []text
	size       int
	isTooLarge bool
}

// text is the arguments of one tool call, or one answer.
type text struct {
	channel wire.Channel
	content []byte
}

// endings are parts of the finish reasons that can give a response a mark.
var endings = [][]byte{[]byte(`length"`), []byte(`max_tokens"`), []byte(`MAX_TOKENS"`), []byte(`incomplete"`), []byte(`MALFORMED`), []byte(`"malformed`)}

// NeedsForm reports whether AddForm has to get an event. callsTools says that a tool call has begun. c may be nil.
func (c *Check) NeedsForm(event []byte, callsTools bool) bool {
	return c != nil && (c.response.form.readsJSON(callsTools) || mayEndBadly(event))
}

func (f *form) readsJSON(callsTools bool) bool { return (f.wantsJSON || callsTools) && !f.isTooLarge }

func mayEndBadly(event []byte) bool {
	return slices.ContainsFunc(endings, func(ending []byte) bool { return bytes.Contains(event, ending) })
}

// AddForm reads the data of an event for which NeedsForm has reported true.
func (c *Check) AddForm(data []byte, callsTools bool) {
	r := c.response
	r.charged.chargeBytes(len(data))
	if r.form.readsJSON(callsTools) {
		r.readContent(data)
	}
	if mayEndBadly(data) {
		r.wire.Outcome(r.route, data, &r.form.outcome)
	}
}

// MarkPartial notes that the response has not reached its end, so its form says nothing about the model.
func (c *Check) MarkPartial() { c.response.form.isPartial = true }

// readContent collects the texts of a response or an event that should be JSON.
func (r *response) readContent(data []byte) {
	p := parsers.Get().(*parser)
	defer parsers.Put(p)
	p.pieces = r.wire.AppendPieces(p.pieces[:0], r.route, data, &p.scratch)
	defer clear(p.pieces)
	f := &r.form
	for i := range p.pieces {
		switch piece := &p.pieces[i]; {
		case piece.Spelled:
		case piece.Kind == wire.PieceUnreadable:
			f.isTooLarge = true
		case piece.Kind == wire.PieceToolName:
			f.callsTools = true
		case piece.Kind == wire.PieceToolArguments && piece.Coded && piece.Channel != wire.Channel{}: // A tool's output has no channel.
			f.addText(&f.arguments, piece)
		case piece.Kind == wire.PieceText && f.wantsJSON:
			f.addText(&f.answers, piece)
		}
	}
}

// addText continues the text that a piece belongs to, or begins one.
func (f *form) addText(texts *[]text, piece *wire.Piece) {
	f.size += len(piece.Text)
	f.isTooLarge = f.isTooLarge || f.size > maxJSONBytes || len(*texts) > maxJSONTexts
	if f.isTooLarge || len(piece.Text) == 0 {
		return
	}
	at := slices.IndexFunc(*texts, func(t text) bool { return t.channel == piece.Channel })
	if at < 0 || piece.Whole() {
		at = len(*texts)
		*texts = append(*texts, text{channel: piece.Channel})
	}
	(*texts)[at].content = append((*texts)[at].content, piece.Text...)
}

func (f *form) judgeLength() mark.Verdict {
	if !f.hasOwnLimit {
		return mark.Unchecked
	}
	return mark.Judge(f.outcome.HasReachedLimit())
}

func (f *form) judgeJSON() mark.Verdict {
	switch {
	case strings.Contains(strings.ToLower(f.outcome.Status), "malformed"): // Gemini and Bedrock withhold such a call.
		return mark.Present
	case f.isTooLarge, wire.ClassifyFinish(f.outcome.Status) != wire.FinishOther:
		return mark.Unchecked
	case f.callsTools || len(f.arguments) > 0:
		return mark.Judge(slices.ContainsFunc(f.arguments, func(t text) bool { return !hasOnlyJSON(t.content) }))
	case len(f.answers) > 0:
		return mark.Judge(!f.hasValidAnswer())
	}
	return mark.Unchecked
}

// lenient accepts what the parsers of applications accept.
var lenient = []jsontext.Options{jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)}

// hasOnlyJSON accepts several values, because some servers stream all calls of a response with the same index.
func hasOnlyJSON(data []byte) bool {
	decoder := jsontext.NewDecoder(bytes.NewReader(data), lenient...)
	for {
		if _, err := decoder.ReadValue(); err != nil {
			return err == io.EOF
		}
	}
}

// hasValidAnswer allows for remarks before the answer, and for an answer in several parts.
func (f *form) hasValidAnswer() bool {
	var joined []byte
	for _, t := range f.answers {
		joined = append(joined, t.content...)
	}
	isValid := func(answer []byte) bool {
		if _, rest, hasReasoning := bytes.Cut(answer, []byte(reasoningEnd)); hasReasoning && !jsontext.Value(answer).IsValid(lenient...) {
			answer = rest
		}
		return jsontext.Value(answer).IsValid(lenient...)
	}
	return isValid(f.answers[len(f.answers)-1].content) || isValid(joined)
}
