package filter

import (
	"context"
	"slices"

	"andon/internal/lib/detect"
	"andon/internal/wire"
)

// IsGuardModel reports whether a scorer uses the roles of a conversation.
func IsGuardModel(s Scorer) bool {
	classifier, ok := s.(*detect.Classifier)
	return ok && classifier.IsGuardModel()
}

// SeesLatest reports whether a scorer must get only the newest turn of a request.
func SeesLatest(s Scorer) bool {
	classifier, ok := s.(*detect.Classifier)
	return ok && classifier.SeesLatest()
}

// ScoreText scores the text of a request, or of the response to it. Only a guard model needs the request's dialog.
func ScoreText(ctx context.Context, s Scorer, text string, isResponse bool, dialog *detect.Dialog) (float64, error) {
	classifier, ok := s.(*detect.Classifier)
	switch {
	case !ok:
		return s.Score(ctx, text)
	case isResponse:
		return classifier.ScoreResponse(ctx, text, dialog)
	}
	return classifier.ScorePrompt(ctx, text, dialog)
}

// HasGuardModel reports whether one of the rules uses a guard model. g may be nil.
func (g *Guard) HasGuardModel() bool { return g.hasJudge(IsGuardModel) }

func (g *Guard) hasJudge(matches func(Scorer) bool) bool {
	return g != nil && slices.ContainsFunc(g.judges, func(i int) bool { return matches(g.rules[i].Classifier) })
}

type dialogKey struct{}

// WithDialog returns a context for Guard.Plain and Stream.Await, in which a guard model gets the request that the
// response belongs to. find is called only for a guard model, and may return nil.
func WithDialog(ctx context.Context, find func() *detect.Dialog) context.Context {
	return context.WithValue(ctx, dialogKey{}, find)
}

// findDialog returns the dialog of the request that is filtered, or of the one that the response belongs to.
func (s *Stream) findDialog(ctx context.Context) *detect.Dialog {
	find, ok := ctx.Value(dialogKey{}).(func() *detect.Dialog)
	if s.inputs || !ok {
		return s.dialog
	}
	return find()
}

// noteTurns keeps what classifiers need of a request besides its whole text.
func (s *Stream) noteTurns(pieces []wire.Piece) {
	if s.g.HasGuardModel() {
		s.dialog = newDialog(pieces)
	}
	if s.g.hasJudge(SeesLatest) {
		s.latest = joinPieces(pieces, (*wire.Piece).IsLatest)
	}
}

// ReadDialog returns the dialog in the body of a request. It does not refer to the body.
func ReadDialog(w wire.Wire, rt wire.Route, body []byte) *detect.Dialog {
	texts := readRequestTexts(w, rt, body)
	defer texts.free()
	return newDialog(texts.pieces)
}

func newDialog(pieces []wire.Piece) *detect.Dialog {
	var turns []detect.Turn
	system := joinPieces(pieces, func(p *wire.Piece) bool { return p.Speaker == wire.BySystem })
	if system != "" {
		turns = append(turns, detect.Turn{Text: system})
	}
	for len(pieces) > 0 {
		first := &pieces[0]
		end := 1
		for end < len(pieces) && pieces[end].Speaker == first.Speaker && pieces[end].IsHistory == first.IsHistory {
			end++
		}
		text := joinPieces(pieces[:end], func(p *wire.Piece) bool { return p.Speaker == wire.ByUser || p.Speaker == wire.ByModel })
		if text != "" {
			turns = append(turns, detect.Turn{Text: text, ByModel: first.Speaker == wire.ByModel, IsLatest: first.IsLatest()})
		}
		pieces = pieces[end:]
	}
	return detect.NewDialog(turns)
}

// joinPieces returns the text of the selected pieces, as classifiers get it.
func joinPieces(pieces []wire.Piece, selects func(*wire.Piece) bool) string {
	var text []byte
	var last wire.Channel
	for i := range pieces {
		if p := &pieces[i]; says(p) && selects(p) {
			text = appendPiece(text, p, last)
			last = p.Channel
		}
	}
	return string(text)
}

// appendPiece appends the decoded text of a piece, on a new line unless it continues the channel of the last one.
func appendPiece(text []byte, p *wire.Piece, last wire.Channel) []byte {
	if len(text) > 0 && (p.Whole() || p.Channel != last) {
		text = append(text, '\n')
	}
	return append(text, meaningOf(p.Text, codedFrom(p))...)
}
