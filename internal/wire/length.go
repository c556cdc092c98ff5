package wire

import "bytes"

// Length measures a response while it arrives, to tell whether it exceeds a token limit. The gateway has no tokenizer,
// so Length takes the usage that the provider reports, and two lower bounds: each word, and each event with text, is at
// least one token. The zero value is ready. It is not safe for concurrent use.
type Length struct {
	events, words int64
	usage         Usage

	pieces  []Piece
	scratch []byte
}

// tokenSlack is how many tokens providers may count in addition to the text, such as those that begin and end a turn.
const tokenSlack = 16

// Reset prepares l for another response.
func (l *Length) Reset() { *l = Length{pieces: l.pieces[:0], scratch: l.scratch[:0]} }

// Exceeds reports whether the response so far has more output tokens than limit.
func (l *Length) Exceeds(limit int64) bool {
	return l.events > limit || max(l.words, l.usage.Output)-tokenSlack > limit
}

// AddBody measures a whole response that is not a stream.
func (l *Length) AddBody(w Wire, rt Route, body []byte) {
	if w.Usage(rt, body, &l.usage) && l.usage.Output > 0 {
		return
	}
	l.addText(w, rt, body)
}

// AddEvent measures the data of one event of a stream. repeatsText says that the stream sends new text in events whose
// type ends in ".delta", and repeats it in others.
func (l *Length) AddEvent(w Wire, rt Route, data []byte, repeatsText bool) {
	w.Usage(rt, data, &l.usage)
	if bytes.Contains(data, []byte(`"response.reasoning_summary_text.delta"`)) {
		return // a summary of the reasoning does not count as output tokens
	}
	if !repeatsText || bytes.Contains(data, []byte(`.delta"`)) {
		l.addText(w, rt, data)
	}
}

// addText counts only the longest text in data, because some servers send the same text in two fields.
func (l *Length) addText(w Wire, rt Route, data []byte) {
	var events, words int64
	l.pieces = w.AppendPieces(l.pieces[:0], rt, data, &l.scratch)
	for i := range l.pieces {
		p := &l.pieces[i]
		if len(p.Text) == 0 || p.Spelled {
			continue
		}
		switch p.Kind {
		case PieceText, PieceReasoning, PieceRefusal, PieceToolArguments:
			words = max(words, countWordStarts(p.Text))
			if p.Kind != PieceToolArguments || !w.Traits().SplitsTokens {
				events = 1
			}
		}
	}
	l.events, l.words = l.events+events, l.words+words
}

// CountWords returns the number of words in all choices of a whole response, which has at least as many tokens.
func (l *Length) CountWords(w Wire, rt Route, body []byte) (words int64) {
	l.pieces = w.AppendPieces(l.pieces[:0], rt, body, &l.scratch)
	for i := range l.pieces {
		if p := &l.pieces[i]; p.Kind == PieceText && !p.Spelled {
			words += max(countWordStarts(p.Text), min(int64(len(p.Text)), 1))
		}
	}
	return words
}

// countWordStarts counts the words that begin after a space. A word at the start of text may continue an earlier one.
func countWordStarts(text []byte) (n int64) {
	for i := 1; i < len(text); i++ {
		if text[i-1] <= ' ' && text[i] > ' ' {
			n++
		}
	}
	return n
}
