package order

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/correction"
)

// MaxEmergencyWindow limits how long an emergency order can be accepted, and so how long a copy
// of it can be replayed to a new gateway.
const MaxEmergencyWindow = 30 * 24 * time.Hour

// emergencyIDLength is the length of the id that the signer gives an emergency order.
const emergencyIDLength = len("e-") + 16

// maxEmergencyCorrections limits the corrections in one emergency order.
const maxEmergencyCorrections = 1000

// Emergency is a set of corrections that a gateway enforces without control plane, ledger or
// bus, because a trusted emergency key signed it. It can only restrict more. NotAfter limits
// when it can be accepted, not how long its corrections last: they end when they expire, or
// when the control plane has adopted and lifts them.
type Emergency struct {
	ID          string                  `json:"id"` // "e-" and 16 hex digits
	IssuedAt    time.Time               `json:"issued_at"`
	NotAfter    time.Time               `json:"not_after"`
	By          string                  `json:"by"`          // who signed it, for the ledger
	Corrections []correction.Correction `json:"corrections"` // ids "<ID>-1", "<ID>-2", …

	// Protocol is the lowest one that can enforce the corrections, or zero for any. It makes a gateway of release 0.7 reject
	// the order at once. Otherwise that gateway would store it, and then fail to compile every later policy.
	Protocol int `json:"protocol,omitzero"`
}

// NewEmergency returns a valid emergency order that can be accepted for window from now on. It
// numbers the corrections, and leaves out of them what orders do not carry.
func NewEmergency(by string, now time.Time, window time.Duration, cs ...correction.Correction) (Emergency, error) {
	var id [8]byte
	rand.Read(id[:])
	now = now.UTC().Truncate(time.Millisecond)
	e := Emergency{ID: "e-" + hex.EncodeToString(id[:]), IssuedAt: now, NotAfter: now.Add(window), By: by}
	for i, c := range cs {
		c = c.Ordered()
		c.ID = e.correctionID(i)
		c.Needs = nil // Only the control plane's orders have it, as a part of their hash.
		// In force on arrival, whatever the signer's clock says: if a start were in the future
		// for a gateway, it would delay a stop. Only L2 counts from a start.
		c.AppliedAt = time.Time{}
		if c.Level() == 2 {
			c.AppliedAt = now
		}
		e.Corrections = append(e.Corrections, c)
		e.Protocol = max(e.Protocol, c.FindRequirement().Protocol)
	}
	return e, e.Validate()
}

// ContentID returns the order's id followed by a digest of its content. The signer chooses the id, so two different
// orders can have the same one. [State.Adopted] therefore lists both the id and the ContentID of an adopted order.
func (e *Emergency) ContentID() string {
	payload, _ := canonical(e) // an order that was signed or parsed can be encoded
	sum := sha256.Sum256(payload)
	return e.ID + "-" + hex.EncodeToString(sum[:8])
}

// Unadopted returns the order as it has to be enforced and adopted, given the sorted list [State.Adopted]. ok is
// false if it was adopted already. If another order with the same id was adopted, the result has the ContentID as its
// id, also in the ids of its corrections, so that both orders can be active.
func (e *Emergency) Unadopted(adopted []string) (form Emergency, ok bool) {
	if _, taken := slices.BinarySearch(adopted, e.ID); !taken {
		return *e, true
	}
	// Releases up to f3384aa4 recorded no ContentID, so the id is all that can be compared for their orders.
	first, _ := slices.BinarySearch(adopted, e.ID+"-")
	hasContentID := first < len(adopted) && strings.HasPrefix(adopted[first], e.ID+"-")
	form = *e
	form.ID = e.ContentID()
	if _, same := slices.BinarySearch(adopted, form.ID); same || !hasContentID {
		return Emergency{}, false
	}
	form.Corrections = slices.Clone(e.Corrections)
	for i := range form.Corrections {
		form.Corrections[i].ID = form.correctionID(i)
	}
	return form, true
}

func (e *Emergency) correctionID(i int) string { return e.ID + "-" + strconv.Itoa(i+1) }

// Validate checks that e is well-formed and only restricts more. It does not check the
// signature or the time.
func (e *Emergency) Validate() error {
	hexID, ok := strings.CutPrefix(e.ID, "e-")
	if b, err := hex.DecodeString(hexID); !ok || err != nil || len(b) != 8 || strings.ToLower(hexID) != hexID {
		return fmt.Errorf("the emergency order's ID %.40q must be \"e-\" followed by 16 hex digits", e.ID)
	}
	if e.By == "" || len(e.By) > 200 {
		return errors.New("the emergency order must name its signer in the field \"by\", in at most 200 bytes")
	}
	if e.IssuedAt.IsZero() || !e.NotAfter.After(e.IssuedAt) || e.NotAfter.Sub(e.IssuedAt) > MaxEmergencyWindow {
		return fmt.Errorf("the emergency order's not_after must be later than issued_at, by at most %v", MaxEmergencyWindow)
	}
	if n := len(e.Corrections); n == 0 || n > maxEmergencyCorrections {
		return fmt.Errorf("the emergency order has %d corrections, but must have 1 to %d", n, maxEmergencyCorrections)
	}
	for i := range e.Corrections {
		c := e.Corrections[i]
		if c.ID != e.correctionID(i) {
			return fmt.Errorf("correction %d of the emergency order has the ID %.40q instead of %q", i+1, c.ID, e.correctionID(i))
		}
		if c.Mode != "" && c.Mode != correction.Enforce {
			return fmt.Errorf("correction %s has the mode %q, but an emergency order allows only the mode enforce", c.ID, c.Mode)
		}
		switch c.Kind {
		case correction.Access, correction.Capability, correction.Use, correction.Stop, correction.Rate:
		default:
			return fmt.Errorf("correction %s has the kind %q, but an emergency order allows only access, capability, use, stop or rate", c.ID, c.Kind)
		}
		if c.Params.Instruct != nil {
			return errors.New("an emergency order cannot change the system prompt, because an instruction can weaken safeguards; use andon instruct instead")
		}
		c.ID, c.AppliedAt = "", time.Time{} // set by NewEmergency, not by the author
		if err := c.Validate(e.IssuedAt); err != nil {
			return fmt.Errorf("correction %d of the emergency order is invalid: %w", i+1, err)
		}
	}
	return nil
}
