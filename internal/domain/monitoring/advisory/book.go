package advisory

import (
	"fmt"
	"strconv"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/internal/lib/timex"
	"andon/ledger"
)

// Act names the sending of a bundle in an approval request, whose subject is the incident.
const Act = "warn_peer"

// The types of ledger entries.
const (
	TypeStored    = "peer.stored"   // the body is a File
	TypeSent      = "peer.sent"     // the body is a Header
	TypeReceived  = "peer.received" // the body is a Header
	TypeRevoked   = "peer.revoked"  // the body is a Change, as for the types below
	TypeDelivered = "peer.delivered"
	TypeApplied   = "peer.applied"
)

// The states of a delivery.
const (
	AsFile    = "file"
	Pending   = "pending"
	Delivered = "delivered"
	Failed    = "failed"
)

// File names the encrypted contents of a bundle. The key is a personal value, so erasing it erases the contents.
type File struct {
	SHA256   string `json:"sha256"`
	Key      string `json:"key"`                // commitment
	Incident string `json:"incident,omitempty"` // of a sent bundle
	Case     string `json:"case,omitempty"`     // of a received bundle
}

// StoredFile is a File with its ledger entry.
type StoredFile struct {
	File
	Entry uint64
	At    time.Time
}

// Header is what the ledger says about a version of a bundle.
type Header struct {
	Version
	File
	ID       string    `json:"id,omitempty"`
	Peer     string    `json:"peer"`
	Title    string    `json:"title"`
	TLP      string    `json:"tlp"`
	Expires  time.Time `json:"expires,omitzero"`
	Delivery string    `json:"delivery,omitempty"`

	// FromRed means that the incident was TLP:RED when the bundle was requested, so its approvers knew that.
	FromRed bool `json:"from_red,omitzero"`
}

// IsSent reports whether the bundle is this installation's own.
func (h *Header) IsSent() bool { return h.Incident != "" }

// HasExpired reports whether the sender no longer vouches for the bundle.
func (h *Header) HasExpired(now time.Time) bool { return !h.Expires.IsZero() && !now.Before(h.Expires) }

// Describe says what an entry with this header means.
func (h Header) Describe() string {
	switch {
	case h.IsSent():
		return "bundle " + h.ID + " was released to peer " + h.Peer
	case h.Revoked:
		return "peer " + h.Peer + " revoked bundle " + h.ID
	}
	return "bundle " + h.ID + " was received from peer " + h.Peer
}

// Change is something that happens to an existing bundle.
type Change struct {
	ID         string `json:"id"`
	Incident   string `json:"incident,omitempty"`
	Reason     string `json:"reason,omitempty"`
	Delivery   string `json:"delivery,omitempty"`
	Correction string `json:"correction,omitempty"`
}

// Bundle is the latest version of a bundle. Its case is the one that the first version opened.
type Bundle struct {
	Header
	Contents    File      // of the last version before a revocation, if that was received
	At          time.Time // of the first version
	Entry       uint64    // of the latest version
	ChangedAt   time.Time // of that entry
	Corrections []string
}

// Book has all bundles. The zero value is empty.
type Book struct {
	IDs     paged.List[string]
	Numbers incident.Numbering
	Files   []StoredFile
	Pending map[string]bool // bundles that await delivery

	bundles  paged.Map[string, Bundle]
	byReport paged.Map[string, string] // by STIX ID, which follows the name of the peer for a received bundle
	byCase   paged.Map[string, string]

	byCorrection paged.Map[string, string]
}

// NextID returns the ID of the next new bundle.
func (k *Book) NextID() string { return "x-" + strconv.Itoa(k.Numbers.Number(paged.Len(&k.IDs)+1)) }

// Get returns a bundle, or nil.
func (k *Book) Get(id string) *Bundle { return paged.Get(&k.bundles, id) }

// FindSent returns a sent bundle by its STIX ID, or nil.
func (k *Book) FindSent(report string) *Bundle { return k.Get(paged.Value(&k.byReport, report)) }

// FindReceived returns a peer's bundle by its STIX ID, or nil. One peer cannot name another's bundle.
func (k *Book) FindReceived(peer, report string) *Bundle {
	return k.Get(paged.Value(&k.byReport, peer+" "+report))
}

// FindByCase returns the bundle that opened a case, or nil.
func (k *Book) FindByCase(id string) *Bundle {
	if paged.Len(&k.IDs) == 0 {
		return nil
	}
	return k.Get(paged.Value(&k.byCase, id))
}

// FindByCorrection returns the bundle whose advice a correction follows, or nil.
func (k *Book) FindByCorrection(id string) *Bundle {
	if paged.Len(&k.IDs) == 0 {
		return nil
	}
	return k.Get(paged.Value(&k.byCorrection, id))
}

// FoldFile records a stored file.
func (k *Book) FoldFile(e ledger.Entry, f File) (apply func(), err error) {
	return func() { k.Files = append(k.Files, StoredFile{f, e.Seq, e.At.UTC()}) }, nil
}

// FoldHeader records a new bundle, or a new version of a received one.
func (k *Book) FoldHeader(e ledger.Entry, h Header) (apply func(), err error) {
	old := k.Get(h.ID)
	if old == nil && h.ID != k.NextID() || old != nil && !h.Replaces(old.Version) {
		return nil, fmt.Errorf("bundle %q is neither new nor a later version: %w", h.ID, api.ErrInconsistent)
	}
	return func() {
		b := &Bundle{Header: h, Contents: h.File, At: e.At.UTC(), Entry: e.Seq, ChangedAt: e.At.UTC()}
		if old == nil {
			paged.Append(&k.IDs, h.ID)
		} else {
			b.At, b.Case, b.Corrections = old.At, old.Case, old.Corrections
			if h.Revoked {
				b.Contents = old.Contents
			}
		}
		paged.Set(&k.bundles, h.ID, b)
		if h.IsSent() {
			paged.Set(&k.byReport, h.Report, new(h.ID))
			k.setDelivery(b, h.Delivery)
			return
		}
		paged.Set(&k.byReport, h.Peer+" "+h.Report, new(h.ID))
		if paged.Get(&k.byCase, h.Case) == nil {
			paged.Set(&k.byCase, h.Case, new(h.ID))
		}
	}, nil
}

// FoldChange records a revocation, the result of a delivery, or a correction that follows the advice.
func (k *Book) FoldChange(e ledger.Entry, c Change) (apply func(), err error) {
	b := k.Get(c.ID)
	if b == nil {
		return nil, fmt.Errorf("there is no bundle %q: %w", c.ID, api.ErrInconsistent)
	}
	return func() {
		switch e.Type {
		case TypeApplied:
			b.Corrections = append(b.Corrections, c.Correction)
			paged.Set(&k.byCorrection, c.Correction, new(c.ID))
		case TypeRevoked: // The peer takes only a version with a later time.
			b.Revoked, b.Modified = true, timex.Later(e.At.UTC(), b.Modified.Add(time.Millisecond))
			b.Entry, b.ChangedAt = e.Seq, e.At.UTC()
			k.setDelivery(b, c.Delivery)
		case TypeDelivered:
			k.setDelivery(b, c.Delivery)
		}
	}, nil
}

func (k *Book) setDelivery(b *Bundle, state string) {
	if k.Pending == nil {
		k.Pending = map[string]bool{}
	}
	if b.Delivery = state; state == Pending {
		k.Pending[b.ID] = true
	} else {
		delete(k.Pending, b.ID)
	}
}
