package evidence

import (
	"context"
	"maps"
	"slices"
	"strings"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/lib/paged"
	"andon/internal/lib/sensitive"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// At a gateway that records transcripts, a system prompt is a step of a transcript. So its copy in a snapshot is
// encrypted, read and erased like a transcript, and the document has only its digest.
//
// Other gateways have no key to encrypt it with, and their operators have not chosen to record text. Their prompts are
// stored only if an operator takes the snapshot, or if a playbook's step asks for them.

// recordedPrompt is a system prompt from a gateway that records transcripts.
type recordedPrompt struct {
	text    string
	model   string
	gateway string
	reports []*order.SnapshotPrompt // in the document, of any gateway
}

// listUsers returns the end users who first sent the prompt at each gateway.
func (p *recordedPrompt) listUsers() (users []string) {
	for _, report := range p.reports {
		if report.Users != nil {
			users = append(users, *report.Users...)
		}
	}
	return slicesx.SortUnique(users)
}

// findOrg returns the organization of the prompt's users, or "" if they have none or several.
func (p *recordedPrompt) findOrg() string {
	org := p.reports[0].Org
	if slices.ContainsFunc(p.reports, func(report *order.SnapshotPrompt) bool { return report.Org != org }) {
		return ""
	}
	return org
}

// isErased reports whether one of the prompt's users was erased, which its gateway did not know yet.
func (p *recordedPrompt) isErased(erasures order.ErasedUsers) bool {
	return slices.ContainsFunc(p.reports, func(report *order.SnapshotPrompt) bool {
		return report.Users != nil && slices.ContainsFunc(*report.Users, func(user string) bool { return erasures.Covers(report.Org, user, report.First) })
	})
}

// explain notes in the document why it lacks the prompt's text.
func (p *recordedPrompt) explain(why string) {
	for _, report := range p.reports {
		report.Why = why
	}
}

// takeRecordedPrompts removes the texts that any of these gateways has reported from the document, and returns them.
func (d *Doc) takeRecordedPrompts(recording []string) (prompts []*recordedPrompt) {
	byDigest := map[string]*recordedPrompt{}
	for _, answer := range d.Points {
		for _, model := range answer.Prompts {
			for i := range model.Prompts {
				report := &model.Prompts[i]
				p := byDigest[report.SHA256]
				if p == nil {
					p = &recordedPrompt{model: model.Model}
					byDigest[report.SHA256] = p
				}
				p.reports = append(p.reports, report)
				text := d.Texts[report.SHA256]
				isRecorded := report.Users != nil || slices.Contains(recording, answer.Gateway)
				if text != "" && isRecorded {
					p.text = text
					p.gateway = answer.Gateway
					prompts = append(prompts, p)
					delete(d.Texts, report.SHA256)
				}
			}
		}
	}
	return prompts
}

// stepAsksForPrompts reports whether a snapshot is for a playbook's step that lists "prompts" under what.
func (c *Service) stepAsksForPrompts(b *entry.EvidenceBody) bool {
	return core.Read(c.Core, func(s *state.State) bool {
		run := paged.Get(&s.Playbook.Runs, b.Run)
		if run == nil {
			return false
		}
		_, step := run.Step(b.Step)
		return step != nil && step.Evidence != nil && slices.Contains(step.Evidence.What, "prompts")
	})
}

// dropTexts removes all texts of system prompts from the document, and leaves their digests.
func (d *Doc) dropTexts() {
	for _, answer := range d.Points {
		for _, model := range answer.Prompts {
			for i := range model.Prompts {
				if report := &model.Prompts[i]; d.Texts[report.SHA256] != "" {
					report.Why = "an automatic snapshot has no text from a gateway that records no transcripts"
				}
			}
		}
	}
	clear(d.Texts)
}

// protectPrompts moves the recorded system prompts from the document to encrypted files, one for each end user. It
// reports whether erasing a user then leaves none of their prompts in the snapshot. The other prompts stay only if
// isRequested is true.
func (c *Service) protectPrompts(ctx context.Context, doc *Doc, kept *keptTranscripts, isRequested bool) (isErasable bool) {
	recording := c.registry.ListRecording()
	prompts := doc.takeRecordedPrompts(recording)
	if !isRequested {
		doc.dropTexts()
	}
	isErasable = (len(recording) > 0 || !isRequested) && len(doc.Texts) == 0
	erasures := core.Read(c.Core, func(s *state.State) order.ErasedUsers { return s.Disclosures.MapErasures() })
	byUsers := map[string][]*recordedPrompt{}
	for _, p := range prompts {
		switch {
		case kept.isForSessions:
			p.explain("the snapshot has only the system prompts in its sessions' transcripts")
		case p.isErased(erasures):
			p.explain("its end user was erased")
		default:
			users := strings.Join(append(p.listUsers(), p.findOrg()), " ")
			byUsers[users] = append(byUsers[users], p)
			namesUsers := slices.ContainsFunc(p.reports, func(report *order.SnapshotPrompt) bool { return report.Users != nil })
			isErasable = isErasable && namesUsers
		}
	}
	var keyErr error
	if len(byUsers) > 0 && kept.key == nil {
		ctx, cancel := context.WithTimeout(ctx, 2*Time)
		defer cancel()
		kept.key, keyErr = c.transcripts.CreateKeyAt(ctx, slicesx.Map(prompts, func(p *recordedPrompt) string { return p.gateway }))
	}
	for _, users := range slices.Sorted(maps.Keys(byUsers)) {
		why := "the text is with the snapshot's transcripts"
		if failure := c.keepPrompts(byUsers[users], kept, keyErr); failure != "" {
			why = "system prompts were left out, because " + failure
			kept.addGap("", why)
		}
		for _, p := range byUsers[users] {
			p.explain(why)
		}
	}
	return isErasable
}

// keepPrompts stores prompts that have the same users in one file. If it cannot, it says why.
func (c *Service) keepPrompts(prompts []*recordedPrompt, kept *keptTranscripts, keyErr error) (why string) {
	if keyErr != nil {
		return keyErr.Error()
	}
	steps := slicesx.Map(prompts, func(p *recordedPrompt) order.TranscriptStep {
		text := sensitive.ReplacePasswords("", p.text)
		return order.TranscriptStep{At: p.reports[0].First, Session: api.SystemPromptsSession, Model: p.model, Kind: "system", Text: text}
	})
	file := api.EvidenceTranscript{Session: api.SystemPromptsSession, SystemPrompts: true, Org: prompts[0].findOrg(), Users: prompts[0].listUsers()}
	return c.storeFile(file, steps, kept)
}
