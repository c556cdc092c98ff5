package snapshot

import (
	"crypto/sha256"
	"encoding/hex"

	"andon/internal/gateway/follow"
	"andon/internal/gateway/settings"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// addModels adds the configuration of the wanted models.
func (d *draft) addModels() {
	d.out.Models = []order.SnapshotModel{}
	for _, m := range d.catalog.Models {
		if !d.wantsModel(m) {
			continue
		}
		model := order.SnapshotModel{
			Name:          m.Name,
			Version:       m.Version,
			Versions:      slicesx.Map(m.Versions, formatVersion),
			Upstream:      m.Upstream,
			Wire:          m.Wire,
			UpstreamModel: m.UpstreamModel,
			Base:          m.Base,
			Aliases:       m.Aliases,
			OnStale:       string(m.OnStale),
			Fallback:      m.Fallback,
		}
		model.Digest = d.digestJSON("models."+m.Name, model)
		d.out.Models = append(d.out.Models, model)
	}
}

func formatVersion(v settings.Version) string {
	text := v.Version + "=" + v.UpstreamModel
	if v.Upstream != "" {
		text += " at " + v.Upstream
	}
	return text
}

// detectorFacts is what the digest of a detector covers: its configuration without its key.
type detectorFacts struct {
	Name      string `json:"name"`
	Type      string `json:"type"`
	URL       string `json:"url"`
	Model     string `json:"model"`
	Category  string `json:"category"`
	Policy    string `json:"policy"`
	TimeoutMS int64  `json:"timeout_ms"`
	Sees      string `json:"sees,omitempty"`
}

// addDetectors adds the classifiers that filters can use.
func (d *draft) addDetectors() {
	d.out.Detectors = []order.SnapshotDetector{}
	for _, s := range d.catalog.Settings.Detectors {
		facts := detectorFacts{s.Name, s.Type, s.URL, s.Model, s.Category, s.Policy, s.Timeout.Milliseconds(), s.Sees}
		detector := order.SnapshotDetector{Name: s.Name, Type: s.Type, Model: s.Model, Digest: d.digestJSON("detectors."+s.Name, facts)}
		d.out.Detectors = append(d.out.Detectors, detector)
	}
}

// digestJSON returns the digest of a value's JSON. If the value cannot be encoded, it notes that and returns "".
func (d *draft) digestJSON(what string, value any) string {
	data, err := follow.Encode(value)
	if err != nil {
		d.noteMissing(what+".digest", err.Error())
		return ""
	}
	return digest(data)
}

func digest(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}
