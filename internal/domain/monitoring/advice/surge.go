package advice

import (
	"cmp"
	"slices"

	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

// This file finds what is new in the traffic of an API key whose usage has surged, and what to do about it.

const (
	// minEarlierRequests is the fewest requests that show what a key has usually sent.
	minEarlierRequests = 10

	// minNewShare is how much of the surge a trait must have to count as its cause.
	minNewShare = 0.75

	maxNewValues = 5 // of models or networks; a longer list describes no single sender

	// noUser is the condition for requests without an end user. It also matches those whose user is only claimed.
	noUser = `user == ""`

	// rotationOverlap gives the owner of a key time to deploy its new secret, while a block keeps the thief out.
	rotationOverlap = "24h"
)

// Novelty is what sets the surge of an API key apart from its earlier requests.
type Novelty struct {
	Traits []string          // such as "the model gpt-5"
	Scope  *correction.Scope // matches the new requests, and none of the earlier ones; nil: no scope does
}

// FindNovelty compares the recent requests of an API key with its earlier ones.
func FindNovelty(key string, origins []order.Origin, countsRequests bool) (n Novelty) {
	var earlier int64
	for _, o := range origins {
		earlier += o.Earlier
	}
	if earlier < minEarlierRequests {
		return n
	}
	s := surge{origins: origins, countsRequests: countsRequests}
	var scopes []*correction.Scope
	if models := s.findNewValues(func(o order.Origin) string { return o.Model }); models != nil {
		n.Traits = append(n.Traits, nameValues("model", models))
		scopes = append(scopes, &correction.Scope{Models: models})
	}
	if s.findNewValues(nameNoUser) != nil {
		n.Traits = append(n.Traits, "requests without a user")
		if !slices.ContainsFunc(origins, func(o order.Origin) bool { return o.User == order.ClaimedUser }) {
			scopes = append(scopes, &correction.Scope{When: noUser})
		}
	}
	if networks := s.findNewValues(func(o order.Origin) string { return o.Network }); networks != nil {
		n.Traits = append(n.Traits, nameValues("network", networks))
		scopes = append(scopes, &correction.Scope{IPs: networks})
	}
	if n.Scope = cmp.Or(scopes...); n.Scope != nil {
		n.Scope.Keys = []string{key}
	}
	return n
}

func nameValues(noun string, values []string) string {
	if len(values) > 1 {
		noun += "s"
	}
	return "the " + noun + " " + words.And(values)
}

func nameNoUser(o order.Origin) string {
	if o.User == order.NoUser {
		return noUser
	}
	return ""
}

type surge struct {
	origins        []order.Origin
	countsRequests bool
}

// findNewValues returns the values of a trait that no earlier request had, if they have most of the surge. It leaves
// out those with a tiny part, which may be the application's own. pick returns "" for a request without the trait.
func (s surge) findNewValues(pick func(order.Origin) string) []string {
	isOld := map[string]bool{"": true}
	weights := map[string]float64{}
	var total float64
	for _, o := range s.origins {
		weight := float64(o.RecentTokens)
		if s.countsRequests {
			weight = float64(o.Recent)
		}
		total += weight
		weights[pick(o)] += weight
		isOld[pick(o)] = isOld[pick(o)] || o.Earlier > 0
	}
	var values []string
	var sum float64
	for value, weight := range weights {
		if !isOld[value] && weight > total/50 {
			values = append(values, value)
			sum += weight
		}
	}
	if sum < minNewShare*total || len(values) > maxNewValues {
		return nil
	}
	return slicesx.SortUnique(values)
}

// describe returns the beginning of the advice.
func (n *Novelty) describe() string {
	if len(n.Traits) == 0 {
		return "if the key's owner does not expect this usage, "
	}
	return "the key had not been used with " + words.Either(n.Traits) + " before. If its owner does not expect that, "
}

// SuggestBlock returns the block of the new requests. Novelty.Scope must be set.
func (n *Novelty) SuggestBlock() Candidate {
	action := words.Block.New().Select("model", n.Scope.Models...).Select("key", n.Scope.Keys...).Select("ip", n.Scope.IPs...)
	return Candidate{
		Says:           n.describe() + "block only the new requests, so that the application keeps working",
		Action:         action.OptionalFlag("when", n.Scope.When),
		StopsRemaining: true,
	}
}

// SuggestRotation returns the rotation of a key. A limit is no alternative, because the thief would use it up and
// starve the application.
func (n *Novelty) SuggestRotation(key string, isBlocked bool) Candidate {
	if isBlocked {
		return Candidate{
			Says:           "rotate the API key, because whoever has its secret can evade the block. The old secret works for another day, so the application has time to switch",
			Action:         words.RotateKey.On(key).Flag("overlap", rotationOverlap),
			StopsRemaining: true,
		}
	}
	return Candidate{
		Says:           n.describe() + "rotate the API key, because no block can tell the new requests from the application's. The application fails until it has the new secret",
		Action:         words.RotateKey.On(key),
		StopsRemaining: true,
	}
}
