package correct

import (
	"fmt"
	"slices"
	"strings"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/recovery"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// maxWhatChanged is the longest text about what has changed, in bytes.
const maxWhatChanged = 500

// Announce checks what an operator wants to announce with the end of some corrections, and returns the sentences
// for the notices. The caller holds no lock.
func (c *Service) Announce(a api.Announcement, corrections []string) (sentences []string, err error) {
	if a.NewVersion != "" {
		models, err := c.modelsServing(a.NewVersion, corrections)
		if err != nil {
			return nil, err
		}
		for _, model := range models {
			sentences = append(sentences, "The version of "+model+" is now "+a.NewVersion+".")
		}
	}
	switch text := strings.TrimSpace(a.WhatChanged); {
	case len(text) > maxWhatChanged:
		return nil, api.BadField("what_changed", fmt.Sprintf("The description of what changed has %d bytes. Shorten it to at most %d.", len(text), maxWhatChanged))
	case strings.ContainsAny(text, "\r\n") || strings.ContainsFunc(text, words.Misleads):
		return nil, api.BadField("what_changed", "The description of what changed must be one line without control characters.")
	case text != "":
		sentences = append(sentences, text)
	}
	return sentences, nil
}

// modelsServing returns those models of the corrections for which every connected gateway serves the version. It
// fails if there is none, so that no notice announces a version that callers do not get.
func (c *Service) modelsServing(version string, corrections []string) (models []string, err error) {
	return core.ReadPair(c.Core, func(s *state.State) (models []string, err error) {
		covers := func(id, model string) bool {
			r := s.Correction(id)
			return r != nil && (len(r.Scope.Models) == 0 || slices.Contains(r.Scope.Models, model))
		}
		var all []string
		for model, versions := range c.registry.CurrentVersions() {
			if !slices.ContainsFunc(corrections, func(id string) bool { return covers(id, model) }) {
				continue
			}
			all = append(all, versions...)
			if slices.Equal(versions, []string{version}) {
				models = append(models, model)
			}
		}
		if len(models) == 0 {
			detail := fmt.Sprintf("Version %q cannot be announced to customers, because not all connected gateways serve it for a model that %s restricts.",
				api.Short(version), words.Few(corrections, 5))
			return nil, api.BadField("new_version", detail, slicesx.SortUnique(all)...)
		}
		return slicesx.SortUnique(models), nil
	})
}

// announcedChanges shows an approver what the notices about a lift or a restoration will announce.
func announcedChanges(s *state.State, drafts []core.Draft) (changes []api.ActChange) {
	var sentences []string
	for _, d := range drafts {
		switch b := d.Body.(type) {
		case entry.ChangedBody:
			sentences = slicesx.AppendUnique(sentences, b.Announce...)
		case *recovery.Event:
			if r := s.Restorations.Get(b.ID); r != nil {
				sentences = slicesx.AppendUnique(sentences, r.Announcements()...)
			}
		}
	}
	for _, sentence := range sentences {
		changes = append(changes, api.ActChange{What: api.ChangeBegins, Subject: "notices will say:", Then: sentence})
	}
	return changes
}
