package catalog

import (
	"maps"
	"strings"

	"andon/correction"
	"andon/internal/domain/effect"
)

// maxResponders limits the names that a catalog remembers. Further names are looked up for every response.
const maxResponders = 1024

// MaxResponseModels is how many models one name in a response usually stands for.
const MaxResponseModels = 2

// Responder is what the name in a provider's response means. It never changes.
type Responder struct {
	name  string
	model *Model // what a request for the name would get; nil if the name is no model's

	identified []effect.Model // what else the name stands for, if no request could use it

	// If the name is a dated snapshot, these are the name without its date, and the snapshot's version.
	family, snapshot string
}

// FindResponder returns what the name in a response means, or nil if it means no known model. It reads the name like
// a requested one, except that the setting unknown_models does not apply. A name that it has seen before costs one
// lookup, without a lock or an allocation.
func (k *Catalog) FindResponder(name string) *Responder {
	known := k.responders.Load()
	var remembered map[string]*Responder
	if known != nil {
		remembered = *known
	}
	r, isKnown := remembered[name]
	if isKnown {
		return r
	}
	name = strings.Clone(name)
	r = k.newResponder(name)
	if len(remembered) < maxResponders {
		larger := map[string]*Responder{name: r}
		maps.Copy(larger, remembered)
		k.responders.CompareAndSwap(known, &larger) // If another request was faster, a later one adds the name.
	}
	return r
}

func (k *Catalog) newResponder(name string) *Responder {
	r := &Responder{name: name}
	if k.knows(name) {
		r.model = k.Resolve(name)
	}
	isOtherModel := func(other string) (isListed, isDerivative bool) {
		return other != name && (k.HasName(other) || k.isSold(other)), false
	}
	found, ok := correction.FindModel(name, isOtherModel)
	if ok && found.Version != "" && !found.Tuned {
		r.family = found.Model
		r.snapshot = found.Version
	}
	if r.model == nil {
		r.identified = k.Evaluated.Identify(name)
	}
	if r.model == nil && r.snapshot == "" && r.identified == nil {
		return nil
	}
	return r
}

// Equal reports whether both are for the same name. other may be nil.
func (r *Responder) Equal(other *Responder) bool { return other != nil && r.name == other.name }

// AppendModels appends the models that a response stands for, if its request went to the model sent. It appends none
// if the name says nothing that the request did not, and two if a snapshot of that model also has an entry of its own.
func (r *Responder) AppendModels(to []effect.Model, sent *Model) []effect.Model {
	if r.Repeats(sent) {
		return to
	}
	// A version keeps the entry's identity, so that an exception for that entry still applies.
	version := r.findVersionOf(sent)
	if version != "" && version != sent.Version {
		to = append(to, sent.Facts().AtVersion(version))
	}
	if r.isOtherModel(sent) {
		to = append(to, r.model.Facts())
	}
	for _, m := range r.identified {
		if m.Base != sent.CountsAs || version == "" && m.Version != "" && m.Name == sent.Name {
			to = append(to, m)
		}
	}
	return to
}

// Repeats reports whether a response only repeats the name under which its request went to the model sent. Unrelated
// servers often share a name such as "default", so that name stands for another model only if it is that model's own.
func (r *Responder) Repeats(sent *Model) bool {
	return r.name == sent.UpstreamModel && !(r.isOtherModel(sent) && r.name == r.model.Name)
}

func (r *Responder) isOtherModel(sent *Model) bool {
	return r.model != nil && (r.model.CountsAs != sent.CountsAs || r.model.isTuned)
}

// findVersionOf returns the version of a model that the name stands for, or "" if it stands for none.
func (r *Responder) findVersionOf(m *Model) string {
	isOwn := r.model != nil && r.model.CountsAs == m.CountsAs && !r.model.isTuned
	switch {
	case isOwn && r.model.Catalog.interpret(r.name, r.model).Version != "":
		return r.model.Version
	case r.snapshot == "":
		return ""
	case isOwn, r.family == m.CountsAs, r.family == m.UpstreamModel, m.Root != nil && r.family == m.Root.UpstreamModel:
		return r.snapshot
	}
	return ""
}

// FallbackFor returns the fallback of the model that has responded, for a request that these rules refuse, or "".
func (r *Responder) FallbackFor(refusing ...*correction.Rule) string {
	if r.model == nil {
		return ""
	}
	return r.model.FallbackFor(refusing...)
}
