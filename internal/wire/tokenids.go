package wire

import "bytes"

// IsTokenIDs reports whether a piece stands for a list of token IDs. Whoever has the model's tokenizer can decode them
// to its text, but Andon cannot, so the piece has no text.
func (p *Piece) IsTokenIDs() bool { return p.Spelled && p.Text == nil }

// ReadTokenIDs reads the next value if it is a list of numbers in a member in which model servers put the IDs of the
// tokens that they have generated. It reports whether it was.
func (r *PieceReader) ReadTokenIDs(name []byte) bool {
	switch string(name) {
	case "token_ids", "output_token_ids", "output_ids", "tokens", "context": // vLLM, SGLang, llama.cpp and Ollama
	default:
		return false
	}
	if r.S.Kind() != '[' {
		return false
	}
	elements := bytes.TrimLeft(r.S.Rest()[1:], " \t\r\n[") // There can be a list for each choice.
	if len(elements) == 0 || elements[0] < '0' || elements[0] > '9' {
		return false
	}
	r.S.Skip()
	r.Dst = append(r.Dst, Piece{Kind: PieceOther, Fixed: true, Spelled: true})
	return true
}
