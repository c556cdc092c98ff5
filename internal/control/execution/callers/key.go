package callers

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/platform/operators"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

func (c *Service) keyRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.CreateKey, c.createKey),
		core.Handle(ops.ListKeys, c.listKeys),
		core.Handle(ops.GetKey, c.getKey),
		core.HandleBody(ops.RotateKey, c.rotateKey),
		core.Handle(ops.RevokeKey, c.revokeKey),
	}
}

// ActiveCorrection returns a correction that is still in force or scheduled, and can be changed.
func ActiveCorrection(s *state.State, id string, now time.Time) (*state.Record, error) {
	r := s.Correction(id)
	if r == nil {
		return nil, reportMissing("Correction", id, "andon corrections list")
	}
	if status := r.Status(now); status.Ended() {
		return nil, api.NewProblem("not_in_force", fmt.Sprintf("Correction %s is no longer active (%s at %s). Create a new correction if you need the restriction again.",
			id, r.StateAt(now), status.EndsAt.Format(time.RFC3339)))
	}
	return r, nil
}

const KeyPrefix = order.KeyPrefix

// Bounds of a key's data.
const (
	MaxKeyText       = 256 // bytes
	maxKeyAttributes = 64
	maxKeyUseCases   = 32
)

// newKeyKey validates a request and returns a key without id and hash.
func newKeyKey(k api.NewKey, now time.Time) (order.Key, error) {
	if k.Org == "" {
		return order.Key{}, api.BadField("org", "Specify the organization that the API key belongs to.")
	}
	if order.ReservedOrg(k.Org) {
		return order.Key{}, api.BadField("org", "The organization name "+k.Org+" is reserved for Andon's own test requests. Choose another name.")
	}
	for _, f := range []struct{ name, value string }{{"org", k.Org}, {"user", k.User}, {"tier", k.Tier}, {"surface", k.Surface}} {
		if err := api.CheckLine(f.name, f.value, MaxKeyText); err != nil {
			return order.Key{}, err
		}
	}
	if len(k.Attributes) > maxKeyAttributes {
		return order.Key{}, api.BadField("attributes", fmt.Sprintf("An API key can have at most %d attributes.", maxKeyAttributes))
	}
	for i, a := range k.Attributes {
		field := fmt.Sprintf("attributes[%d]", i)
		if err := api.CheckLine(field, a, MaxKeyText); err != nil {
			return order.Key{}, err
		}
		if name, value, ok := strings.Cut(a, "="); !ok || name == "" || value == "" {
			return order.Key{}, api.BadField(field, "An attribute must have the form name=value, such as app=support-bot.")
		}
	}
	if len(k.UseCases) > maxKeyUseCases {
		return order.Key{}, api.BadField("use_cases", fmt.Sprintf("An API key can have at most %d use cases.", maxKeyUseCases))
	}
	for i, u := range k.UseCases {
		field := fmt.Sprintf("use_cases[%d]", i)
		if u == "" {
			return order.Key{}, api.BadField(field, "The name of a use case must not be empty.")
		}
		if err := api.CheckLine(field, u, MaxKeyText); err != nil {
			return order.Key{}, err
		}
	}
	switch {
	case k.For < 0:
		return order.Key{}, api.BadField("for", "The API key's lifetime must be a positive duration, such as 30d.")
	case k.For > 0 && !k.ExpiresAt.IsZero():
		return order.Key{}, api.BadField("for", "Give the API key either a lifetime (for) or an expiration time (expires_at), not both.")
	case k.For > 0:
		k.ExpiresAt = now.Add(time.Duration(k.For))
	}
	if !k.ExpiresAt.IsZero() && !k.ExpiresAt.After(now) {
		return order.Key{}, api.BadField("expires_at", "The API key's expiration time is in the past. Give a later time, or omit it.")
	}
	sorted := func(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }
	return order.Key{Org: k.Org, User: k.User, Tier: k.Tier, Surface: k.Surface, Attributes: sorted(k.Attributes), UseCases: sorted(k.UseCases), ExpiresAt: core.UTC(k.ExpiresAt)}, nil
}

// ErrRevoked means that the key with the requested hash was revoked permanently.
var ErrRevoked = errors.New("the API key was revoked")

// EnsureKey returns a valid key with the data in spec, and creates it if there is none. If
// it creates one, created is true, and text is its secret, which is stored nowhere else;
// otherwise text is "".
//
// ID and Hash of spec must be empty, or Hash may be that of a secret that the caller has
// stored. Then only the key with this hash is returned, text is always "", and if that key
// was revoked, the error is ErrRevoked.
func (c *Service) EnsureKey(spec order.Key) (key order.Key, text string, created bool, err error) {
	kept := spec.Hash
	if sum, err := hex.DecodeString(kept); kept != "" && (err != nil || len(sum) != sha256.Size) {
		return order.Key{}, "", false, fmt.Errorf("the API key's hash must be a SHA-256 digest in hex")
	}
	hash := kept
	if kept == "" {
		text, hash = operators.Secret(KeyPrefix)
	}
	_, err = c.Execute(context.Background(), core.System, func(s *state.State, now time.Time) ([]core.Draft, error) {
		want, err := newKeyKey(api.NewKey{Org: spec.Org, User: spec.User, Tier: spec.Tier, Surface: spec.Surface, Attributes: spec.Attributes, UseCases: spec.UseCases, ExpiresAt: spec.ExpiresAt, For: 0}, now)
		if err != nil {
			return nil, err
		}
		created = false
		for _, k := range s.KeyList {
			if !k.RevokedAt.IsZero() || kept != "" && k.Identity() != kept || kept == "" && !sameCaller(k.Key, want) {
				continue
			}
			key = k.Key
			return nil, nil
		}
		if s.KeyHashes[hash] != nil { // a second entry with this hash would be refused
			return nil, ErrRevoked
		}
		want.ID, want.Hash = "k-"+strconv.Itoa(s.NKeys+1), hash
		key, created = want, true
		linked, weight := Keyed(s, want)
		return append([]core.Draft{{Kind: entry.TypeKey, Body: entry.KeyBody{Key: want}}}, linked...), namedlist.CheckOrderSize(s, state.EncodedSize(want)+weight)
	})
	if err != nil || !created {
		text = ""
	}
	if err != nil {
		return order.Key{}, "", false, fmt.Errorf("cannot set up the API key: %w", err)
	}
	return key, text, created, nil
}

// sameCaller reports whether two keys have the same data about their caller.
func sameCaller(a, b order.Key) bool {
	return a.Org == b.Org && a.User == b.User && a.Tier == b.Tier && a.Surface == b.Surface && a.ExpiresAt.Equal(b.ExpiresAt) &&
		slices.Equal(a.Attributes, b.Attributes) && slices.Equal(a.UseCases, b.UseCases)
}

// showKey returns a key, and where its last change is enforced.
func (c *Service) showKey(id string) api.Key {
	return core.Read(c.Core, func(s *state.State) api.Key {
		k := s.Keys[id]
		v := namedlist.ViewKey(k)
		effect := c.fleet.EffectOf(s, k.Revision, c.Cfg.Now(), func(*registry.Point, *api.PointEffect) {})
		v.Effect = &effect
		return v
	})
}

func (c *Service) getKey(cl *core.Call) (api.Key, error) {
	id := cl.R.PathValue("id")
	err := core.Read(c.Core, func(s *state.State) error { return checkIssued(s, id) })
	if err != nil {
		return api.Key{}, err
	}
	keys := []api.Key{c.showKey(id)}
	c.addLastUses(cl.R.Context(), keys)
	return keys[0], nil
}

// createKey creates a caller's key. Only this response contains the secret.
func (c *Service) createKey(cl *core.Call, spec api.NewKey) (api.Key, error) {
	secret, hash := operators.Secret(KeyPrefix)
	warnings := warnOfSimilarOrg(c.KeyIndex(), spec.Org)
	var id string
	_, err := c.ExecuteInQueue(cl.R.Context(), &c.creations, cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		k, err := newKeyKey(spec, c.StartSpanAt(now))
		if err != nil {
			return nil, err
		}
		id = "k-" + strconv.Itoa(s.NKeys+1)
		k.ID = id
		k.Hash = hash
		k = cl.Pseudonymizer.SealKey(k)
		linked, weight := Keyed(s, k)
		created := core.Draft{Kind: entry.TypeKey, Body: entry.KeyBody{Key: k}}
		return append([]core.Draft{created}, linked...), namedlist.CheckOrderSize(s, state.EncodedSize(k)+weight)
	})
	if err != nil {
		return api.Key{}, err
	}
	v := c.showKey(id)
	v.Secret = secret
	v.Warnings = warnings
	cl.SetLocation(ops.GetKey.Spec, id)
	return v, nil
}

// warnOfSimilarOrg warns if a new organization differs from a known one only in case.
func warnOfSimilarOrg(keys *state.KeyIndex, org string) []api.Warning {
	similar := keys.FindSpelling(state.KeyOrg, org)
	if similar == "" || keys.Has(state.KeyOrg, org) {
		return nil
	}
	detail := fmt.Sprintf("%q is a new organization, so corrections for %q do not apply to this key. If you meant %[2]q, revoke the key and create another.", org, similar)
	return []api.Warning{{Code: "similar_org", Field: "org", Detail: detail}}
}

func (c *Service) listKeys(cl *core.Call) (api.KeyList, error) {
	list := api.KeyList{Keys: []api.Key{}}
	org := cl.Query().Get("org")
	for k := range c.KeyIndex().All() {
		if org == "" || k.Org == org {
			list.Keys = append(list.Keys, namedlist.ViewKey(k))
		}
	}
	c.addLastUses(cl.R.Context(), list.Keys)
	return list, nil
}

// lastUseTimeout keeps a slow usage table from delaying the revocation of a key.
const lastUseTimeout = 500 * time.Millisecond

// maxSelectedKeys is how many keys are looked up by name. Reading all is faster for more.
const maxSelectedKeys = 500

// addLastUses sets when each key was last used, unless the usage table cannot be read in time.
func (c *Service) addLastUses(ctx context.Context, keys []api.Key) {
	var ids []string
	if len(keys) <= maxSelectedKeys {
		ids = slicesx.Map(keys, func(k api.Key) string { return k.ID })
	}
	read := make(chan map[string]time.Time, 1)
	c.Background("reading when API keys were used", func() {
		last, _ := c.usage.ReadLastUses(ctx, ids) // The job that updates the table reports its errors.
		read <- last
	})
	select {
	case last := <-read:
		for i := range keys {
			keys[i].LastUsed = last[keys[i].ID]
		}
	case <-time.After(lastUseTimeout):
	}
}

// revokeKey revokes a caller's key, and adds the revocation to an incident if one is given. A secret that a
// rotation has replaced ends alone.
func (c *Service) revokeKey(cl *core.Call) (api.Key, error) {
	reason, err := cl.Reason()
	if err != nil {
		return api.Key{}, err
	}
	id := cl.R.PathValue("id")
	_, err = c.ExecuteInQueue(cl.R.Context(), &c.revocations, cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		if hash, isOld := findOldSecret(s, id, cl.PastedHashes); isOld {
			return draftEndOfSecret(s.Keys[id], hash, reason, now), nil
		}
		if cl.Query().Get("old_secret") == "true" {
			return draftEndOfOverlap(s, id, reason, now)
		}
		return DraftRevocation(s, cl.Op, id, reason, cl.Query().Get("incident"))
	})
	if err != nil {
		return api.Key{}, err
	}
	return c.showKey(id), nil
}

// DraftRevocation returns the entries that revoke a key and add the revocation to an incident, unless incidentID is "".
// It leaves out what has already been done.
func DraftRevocation(s *state.State, op *state.Operator, id, reason, incidentID string) ([]core.Draft, error) {
	if err := checkIssued(s, id); err != nil {
		return nil, err
	}
	k := s.Keys[id]
	link, err := draftKeyLink(s, op, id, incidentID)
	if err != nil || !k.RevokedAt.IsZero() {
		return link, err
	}
	revoked := core.Draft{Kind: entry.TypeRevoked, Body: entry.RevokedBody{ID: id, Reason: reason}}
	return append([]core.Draft{revoked}, link...), nil
}

// checkIssued returns an error unless Andon has issued an API key with this ID.
func checkIssued(s *state.State, id string) error {
	switch {
	case s.Keys[id] != nil:
		return nil
	case s.IsTokenClient(id):
		problem := api.NewProblem("not_found", strconv.Quote(api.Short(id))+" is a client of a token issuer, so Andon has no API key to show or revoke. To refuse its requests, block it.")
		core.Suggest(problem, words.Block.New().Conditions("key", id))
		return problem
	}
	return reportMissing("API key", id, "andon keys list")
}

// reportMissing returns the problem for a record that does not exist, with the command that lists such records.
func reportMissing(kind, id, listCommand string) *api.Problem {
	problem := api.NewProblem("not_found", kind+" "+strconv.Quote(api.Short(id))+" does not exist.")
	problem.Hint = listCommand
	return problem
}
