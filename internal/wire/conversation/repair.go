package conversation

import (
	"bytes"
	"math"

	"github.com/cespare/xxhash/v2"

	"andon/internal/wire"
	"andon/internal/wire/jsonedit"
)

// A Repair removes the signed state that a request had when its provider rejected it. In later turns, it removes only
// that same state. Newer reasoning was signed without it, so it is valid and stays. A repair also puts earlier turns
// into the dialect of their provider.
type Repair struct {
	count  int    // how many pieces of state to remove, from the start of the conversation
	digest uint64 // of those pieces; never 0 in a planned repair
	subject
}

// PlanRepair returns the repair that removes all signed state. Providers name only the first piece that they reject,
// and later ones depend on it. ok is false if nothing would change.
func (q Request) PlanRepair(rejection Rejection) (_ Repair, ok bool) {
	rejection.dialect = rejection.fitRequest(q)
	r := newRemover(math.MaxInt, rejection.subject)
	body := r.editBody(q.Route, q.Body)
	repair := Repair{count: r.count, digest: r.sumPieces(), subject: rejection.subject}
	if r.count == 0 && rejection.Signed {
		body = q.dropRequiredThinking(body)
	}
	return repair, !bytes.Equal(body, q.Body)
}

// Apply returns the repaired body. ok is false if the repair belongs to another conversation.
func (q Request) Apply(repair Repair) (body []byte, ok bool) {
	r := newRemover(repair.count, repair.subject)
	body = r.editBody(q.Route, q.Body)
	if r.sumPieces() != repair.digest {
		return q.Body, false
	}
	return q.dropRequiredThinking(body), true
}

// dropRequiredThinking turns thinking off if the body continues a tool call that has no thinking block. Anthropic
// requires that block if thinking has a fixed budget.
func (q Request) dropRequiredThinking(body []byte) []byte {
	if jsonedit.ReadText(q.readOption("thinking"), "type") != "enabled" {
		return body
	}
	var e wire.Envelope
	if q.Wire.Read(q.Route, body, &e) != nil || !e.Unthought {
		return body
	}
	change := wire.Unchanged
	change.NoThinking = true
	changed, err := wire.Rewrite(nil, body, &e, &change)
	if err != nil {
		return body
	}
	return changed
}

// remover takes pieces of state out of a body, up to a limit. formats.go says where each API has them.
type remover struct {
	limit, count int
	pieces       *xxhash.Digest
	callIDs      map[string]bool // of the calls so far in a request to the Responses API
	subject
}

func newRemover(limit int, about subject) *remover {
	return &remover{limit: limit, pieces: xxhash.New(), callIDs: map[string]bool{}, subject: about}
}

// markForRemoval counts a piece of state as removed, and reports false if it has to stay. identity is a part of the
// piece that clients never change, and is empty if the piece is absent.
func (r *remover) markForRemoval(identity []byte) bool {
	if len(identity) == 0 || r.count == r.limit {
		return false
	}
	r.count++
	r.pieces.Write(identity)
	return true
}

func (r *remover) sumPieces() uint64 { return max(r.pieces.Sum64(), 1) }

// DropRedactedThinking replaces the thinking blocks that contain a redaction's marker, because a provider rejects
// signed text that was changed. It returns nil if there are none.
func (q Request) DropRedactedThinking(marker string) []byte {
	if !bytes.Contains(q.Body, []byte(marker)) {
		return nil
	}
	var scratch, out []byte
	from := 0
	for _, p := range q.Wire.AppendInputs(nil, q.Route, q.Body, &scratch) {
		isThinking := p.Instead == wire.Unthought || p.Instead == wire.UnthoughtBlock
		if isThinking && p.Signed.Start >= from && bytes.Contains(p.Text, []byte(marker)) {
			out = append(out, q.Body[from:p.Signed.Start]...)
			out = append(out, p.Instead...)
			from = p.Signed.End
		}
	}
	if from == 0 {
		return nil
	}
	return append(out, q.Body[from:]...)
}
