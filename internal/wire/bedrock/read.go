package bedrock

import "andon/internal/wire"

// Read reads a request body.
func (api) Read(rt wire.Route, body []byte, e *wire.Envelope) error {
	return wire.ReadAccount(rt, body, e)
}

func (api) AppendStreamEnd(dst []byte, _ wire.Route, _ *wire.Problem) []byte { return dst }
func (api) Usage(wire.Route, []byte, *wire.Usage) bool                       { return false }
func (api) Outcome(wire.Route, []byte, *wire.Outcome)                        {}
func (api) Troubled([]byte) bool                                             { return false }
func (api) Trouble(wire.Route, []byte) (t wire.Trouble)                      { return t }
func (api) AppendPieces(dst []wire.Piece, _ wire.Route, _ []byte, _ *[]byte) []wire.Piece {
	return append(dst, wire.Piece{Kind: wire.PieceUnreadable, Fixed: true})
}
func (api) AppendInputs(dst []wire.Piece, rt wire.Route, body []byte, scratch *[]byte) []wire.Piece {
	return wire.AppendInputs(dst, rt, body, scratch)
}
