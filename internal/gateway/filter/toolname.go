package filter

import "andon/internal/wire"

// CheckToolName returns the match of a rule that forbids a tool by its name, or nil. Rules that forbid a
// kind of tool are not considered, because the name does not reveal the kind.
func (g *Guard) CheckToolName(name string) *Hit {
	if g == nil {
		return nil
	}
	if rule, _ := g.denied(&wire.Piece{Kind: wire.PieceToolName, Text: []byte(name)}, nil); rule >= 0 {
		return g.hit(rule, Tool, wire.PieceToolName)
	}
	return nil
}
