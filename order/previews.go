package order

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/json/jsontext"
	"errors"
	"time"
)

// SubjectPreviews is for several previews in one question.
const SubjectPreviews = "andon.previews" // control → gateways, request PreviewsAsk → Previews

// MaxPreviews limits the corrections in a PreviewsAsk.
const MaxPreviews = 32

// PreviewsAsk asks what each of several corrections would do, without the others.
type PreviewsAsk struct {
	Corrections []jsontext.Value `json:"corrections"`     // each as it is sent on SubjectLive
	Brief       bool             `json:"brief,omitempty"` // leave out Preview.ByKey

	// AllOrgs asks for up to MaxNamedOrgs organizations in Preview.ByOrg, and for those of running requests, which may
	// repeat a name.
	AllOrgs bool `json:"all_orgs,omitzero"`

	// Cutoffs leaves out the recorded requests that ClickHouse has answered for.
	Cutoffs Cutoffs `json:"cutoffs,omitempty"`

	// TestDetector names a classifier to which the gateway sends a harmless text.
	TestDetector string `json:"test_detector,omitempty"`
}

// DetectorTestTime is the longest that a gateway waits for the classifier in PreviewsAsk.TestDetector. It exceeds a
// classifier's default timeout.
const DetectorTestTime = 3 * time.Second

// MaxNamedOrgs limits the organizations of recorded requests in an answer to PreviewsAsk.AllOrgs.
const MaxNamedOrgs = 100_000

// Previews is a gateway's answer to PreviewsAsk.
type Previews struct {
	Gateway  string           `json:"gateway"`
	Previews []*PackedPreview `json:"previews"` // in the order of the question; nil for one that the gateway cannot read

	DetectorFailure string `json:"detector_failure,omitempty"` // why the classifier in TestDetector gave no score, if so
}

// Answer returns a gateway's answer, with what preview returns for each correction.
func (q *PreviewsAsk) Answer(gateway string, preview func(correction []byte) (*Preview, error)) *Previews {
	a := &Previews{Gateway: gateway, Previews: make([]*PackedPreview, min(len(q.Corrections), MaxPreviews))}
	for i := range a.Previews {
		p, err := preview(q.Corrections[i])
		if err != nil {
			continue
		}
		if a.Previews[i] = (&PackedPreview{Preview: *p, ByOrg: p.ByOrg}); !q.Brief {
			a.Previews[i].ByKey = p.ByKey
		}
	}
	return a
}

// PackedPreview is a Preview whose long lists are encoded compactly. An operator waits while the control
// plane reads them for each gateway and correction, which takes several times as long as JSON objects.
type PackedPreview struct {
	Preview
	ByOrg PackedReaches `json:"by_org,omitempty"`
	ByKey PackedReaches `json:"by_key,omitempty"`
}

// Unpack returns the preview with its lists.
func (p *PackedPreview) Unpack() *Preview {
	p.Preview.ByOrg, p.Preview.ByKey = p.ByOrg, p.ByKey
	return &p.Preview
}

// PackedReaches is a list that is encoded in base64: its length, then for each item the three texts, each
// after its length, and the two numbers. All numbers are unsigned varints.
type PackedReaches []Reach

// MarshalText encodes the list.
func (l PackedReaches) MarshalText() ([]byte, error) {
	if len(l) == 0 {
		return nil, nil
	}
	b := binary.AppendUvarint(nil, uint64(len(l)))
	for _, r := range l {
		for _, text := range []string{r.Name, r.Org, r.Criticality} {
			b = append(binary.AppendUvarint(b, uint64(len(text))), text...)
		}
		b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(r.Requests)), uint64(r.Of))
	}
	return base64.StdEncoding.AppendEncode(nil, b), nil
}

var errReaches = errors.New("the preview's list of affected callers is malformed")

// UnmarshalText parses the result of MarshalText. It refuses other data.
func (l *PackedReaches) UnmarshalText(encoded []byte) error {
	b, err := base64.StdEncoding.AppendDecode(nil, encoded)
	if *l = nil; err != nil || len(b) == 0 {
		return err
	}
	all, at := string(b), 0 // the texts are parts of one string
	number := func(most int) uint64 {
		n, size := binary.Uvarint(b[at:])
		if size <= 0 || most >= 0 && n > uint64(max(0, most-size)) {
			err = errReaches
			return 0
		}
		at += size
		return n
	}
	text := func() string {
		n := int(number(len(b) - at))
		at += n
		return all[at-n : at]
	}
	const unbounded, shortest = -1, 5
	list := make(PackedReaches, number(binary.MaxVarintLen64+len(b)/shortest))
	for i := range list {
		list[i] = Reach{Name: text(), Org: text(), Criticality: text(), Requests: int64(number(unbounded)), Of: int64(number(unbounded))}
	}
	if err != nil || at != len(b) {
		return errReaches
	}
	*l = list
	return nil
}
