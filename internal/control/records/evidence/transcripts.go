package evidence

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/records/transcripts"
	"andon/internal/control/state"
	"andon/internal/lib/blob"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

const (
	maxEvidenceSessions = 20               // without their subagents
	maxTranscriptsList  = 128 << 10        // bytes of the list of files, which is part of a ledger entry
	maxTranscriptGaps   = 100              // of one snapshot
	transcriptsTime     = 15 * time.Second // for all sessions; it is less than EndLead, because other snapshots wait

	whatTranscripts = "transcripts" // EvidenceGap.What
)

// checkSessions validates the sessions that an operator has named.
func checkSessions(ids []string) error {
	if len(ids) > maxEvidenceSessions {
		return api.BadField("sessions", fmt.Sprintf("You named %d sessions, but an evidence snapshot accepts at most %d. Take several snapshots.", len(ids), maxEvidenceSessions))
	}
	for i, id := range ids {
		field := fmt.Sprintf("sessions[%d]", i)
		if id == "" {
			return api.BadField(field, "The session's ID is empty. To list sessions, run: andon agents list")
		}
		if err := api.CheckLine(field, id, order.MaxSessionID); err != nil {
			return err
		}
	}
	return nil
}

// listSessions returns the sessions whose transcripts a snapshot includes: those that an operator has named, and
// those that its corrections stop. An empty Org stands for any.
func listSessions(s *state.State, b *entry.EvidenceBody) (sessions []correction.Session) {
	for _, id := range b.Sessions {
		sessions = append(sessions, correction.Session{ID: id})
	}
	for _, id := range b.Corrections {
		r := s.Correction(id)
		if r == nil || r.Kind != correction.Stop || r.Mode == correction.Shadow {
			continue
		}
		for _, org := range listOrgs(s, &r.Scope) {
			for _, session := range r.Scope.Sessions {
				sessions = slicesx.AppendUnique(sessions, correction.Session{Org: org, ID: session})
			}
		}
	}
	return sessions
}

// listOrgs returns the organizations that a scope is limited to, directly or by their API keys. "" stands for any.
func listOrgs(s *state.State, scope *correction.Scope) []string {
	switch {
	case len(scope.Orgs) > 0:
		return scope.Orgs
	case len(scope.Keys) > 0:
		return slicesx.SortUnique(slicesx.Map(scope.Keys, func(id string) string {
			if key := s.Keys[id]; key != nil {
				return key.Org
			}
			return ""
		}))
	}
	return []string{""}
}

// keptTranscripts is the result of storing a snapshot's transcripts.
type keptTranscripts struct {
	files     []api.EvidenceTranscript
	gaps      []api.EvidenceGap
	listBytes int // of files, as JSON
	erasures  int // how many users had been erased before the gateways were asked

	key           *transcripts.SnapshotKey // nil until a gateway has supplied it
	isForSessions bool                     // the snapshot names sessions, whether or not it has got their transcripts
}

func (k *keptTranscripts) addGap(gateway, why string) {
	if len(k.gaps) == maxTranscriptGaps {
		gateway = ""
		why = "there are more gaps than a snapshot lists"
	}
	if len(k.gaps) <= maxTranscriptGaps {
		k.gaps = slicesx.AppendUnique(k.gaps, api.EvidenceGap{Point: gateway, What: whatTranscripts, Why: why})
	}
}

// keepTranscripts stores the transcripts of a snapshot's sessions as files. Whatever fails is a gap.
func (c *Service) keepTranscripts(ctx context.Context, b *entry.EvidenceBody) *keptTranscripts {
	kept := &keptTranscripts{}
	var sessions []correction.Session
	c.View(func(s *state.State) {
		sessions = listSessions(s, b)
		kept.erasures = len(s.Disclosures.Erasures())
	})
	kept.isForSessions = len(sessions) > 0
	if !kept.isForSessions {
		return kept
	}
	if len(c.registry.ListRecording()) == 0 {
		kept.addGap("", "no gateway records transcripts")
		return kept
	}
	if len(sessions) > maxEvidenceSessions {
		kept.addGap("", fmt.Sprintf("only the first %d of %d sessions are included; take more snapshots for the others", maxEvidenceSessions, len(sessions)))
		sessions = sessions[:maxEvidenceSessions]
	}
	ctx, cancel := context.WithTimeout(ctx, transcriptsTime)
	defer cancel()
	for _, session := range sessions {
		c.keepSession(ctx, session, kept)
	}
	return kept
}

// keepSession stores a file for a session, and one for each of its subagents.
func (c *Service) keepSession(ctx context.Context, session correction.Session, kept *keptTranscripts) {
	name := "session " + strconv.Quote(api.Short(session.ID))
	all, err := c.transcripts.CollectSession(ctx, session.Org, session.ID)
	if err != nil {
		kept.addGap("", "the gateways took longer than "+transcriptsTime.String()+", so "+name+" was left out")
		return
	}
	for _, gap := range all.Missing {
		if !gap.Until.IsZero() {
			gap.Why += " (until " + gap.Until.UTC().Format(time.RFC3339) + ")"
		}
		kept.addGap(gap.Gateway, gap.Why)
	}
	if len(all.Steps) == 0 {
		kept.addGap("", "no gateway that responded has a transcript of "+name)
		return
	}
	if kept.key == nil {
		kept.key, err = c.transcripts.CreateSnapshotKey(ctx, &all)
	}
	if err != nil {
		kept.addGap("", "the transcript of "+name+" was left out, because "+err.Error())
		return
	}
	for _, steps := range splitBySession(all.Steps) {
		if why := c.keepFile(steps, all.ListUsers(steps), kept); why != "" {
			kept.addGap("", "the transcript of "+name+" is incomplete, because "+why)
			return
		}
	}
}

// splitBySession returns the steps of each session, in the order in which the sessions began.
func splitBySession(steps []order.TranscriptStep) (parts [][]order.TranscriptStep) {
	places := map[correction.Session]int{}
	for _, step := range steps {
		session := correction.Session{Org: step.Org, ID: step.Session}
		place, isKnown := places[session]
		if !isKnown {
			place = len(parts)
			places[session] = place
			parts = append(parts, nil)
		}
		parts[place] = append(parts[place], step)
	}
	return parts
}

// keepFile stores the steps of one session, unless the snapshot has them already. If it cannot, it says why.
func (c *Service) keepFile(steps []order.TranscriptStep, users []string, kept *keptTranscripts) (why string) {
	file := api.EvidenceTranscript{Org: steps[0].Org, Session: steps[0].Session, Users: users}
	if slices.ContainsFunc(kept.files, func(f api.EvidenceTranscript) bool { return f.Org == file.Org && f.Session == file.Session }) {
		return ""
	}
	return c.storeFile(file, steps, kept)
}

// storeFile writes steps to disk, and adds their file to the snapshot. If it cannot, it says why.
func (c *Service) storeFile(file api.EvidenceTranscript, steps []order.TranscriptStep, kept *keptTranscripts) (why string) {
	file.Steps = len(steps)
	file.Encrypted = kept.key != nil
	kept.listBytes += len(core.Body(file)) + 100 // for the hash and the size
	if kept.listBytes > maxTranscriptsList {
		return "the snapshot has no room for more sessions"
	}
	data, err := encodeTranscript(steps, kept.key)
	if err != nil {
		return "it could not be encoded"
	}
	file.Size = int64(len(data))
	file.SHA256, err = c.Evidence.Store.Put(data)
	if err != nil {
		c.Log.Error("cannot store a transcript for an evidence snapshot", "error", err)
		return "the control plane could not write it to its disk"
	}
	kept.files = append(kept.files, file)
	return ""
}

// checkErasures returns an error if an end user of the transcripts was erased while they were collected.
func (k *keptTranscripts) checkErasures(s *state.State) error {
	for _, erased := range s.Disclosures.Erasures()[k.erasures:] {
		if slices.ContainsFunc(k.files, func(f api.EvidenceTranscript) bool { return f.IsOf(erased.Org, erased.User) }) {
			return api.NewProblem("unavailable", "The evidence snapshot was not saved, because an end user of its sessions was erased meanwhile. Try again.")
		}
	}
	return nil
}

// dropUnsealed deletes the transcripts of a snapshot that was certainly not sealed. After a crash, SweepEvidence does.
func (c *Service) dropUnsealed(kept *keptTranscripts) {
	for _, file := range kept.files {
		if err := c.Evidence.Store.Delete(file.SHA256, c.Cfg.Now()); err != nil {
			c.Log.Warn("cannot delete the transcript of an evidence snapshot that was not saved; will retry at a later start", "sha256", file.SHA256, "error", err)
		}
	}
}

// OpenTranscripts checks that an operator may see a snapshot and that it has transcripts. It returns the function
// that reads them, which needs the act transcripts.
func (c *Service) OpenTranscripts(op *state.Operator, id string) (read func(context.Context) (api.Transcript, error), err error) {
	v, err := c.findSealed(op, id)
	if err != nil {
		return nil, err
	}
	isHidden := core.Read(c.Core, func(s *state.State) bool { return s.HiddenFrom(op, v.Corrections...) })
	isKept := func(f api.EvidenceTranscript) bool { return f.Erased == "" }
	switch {
	case isHidden:
		return nil, api.NewProblem("forbidden", "You cannot read the transcripts of evidence snapshot "+v.ID+", because one of its corrections is need-to-know.")
	case len(v.Transcripts) == 0:
		return nil, explainNoTranscripts(&v)
	case !slices.ContainsFunc(v.Transcripts, isKept):
		return nil, api.NewProblem("evidence_erased", "The transcripts of evidence snapshot "+v.ID+" were "+v.Transcripts[0].DescribeErasure()+".")
	case c.Evidence.Store == nil:
		return nil, api.NewProblem("unavailable", "Andon cannot read evidence snapshots, because the control plane has no folder for evidence. Ask an administrator to check its data folder.")
	}
	return func(ctx context.Context) (api.Transcript, error) {
		return c.readTranscripts(ctx, &v, c.transcripts.FindHidden(op))
	}, nil
}

func explainNoTranscripts(v *api.EvidenceView) error {
	detail := "Evidence snapshot " + v.ID + " has no transcripts"
	gaps := listTranscriptGaps(v)
	if len(gaps) == 0 {
		return api.NewProblem("not_found", detail+", because it was not taken for an agent session. To include one, take a snapshot with --session.")
	}
	reasons := slicesx.Map(gaps, func(gap api.MissingRecord) string { return words.Join(": ", gap.Gateway, gap.Why) })
	return api.NewProblem("not_found", detail+" ("+strings.Join(words.FewItems(reasons, 5), "; ")+").")
}

// listTranscriptGaps returns what the transcripts lacked when the snapshot was taken.
func listTranscriptGaps(v *api.EvidenceView) []api.MissingRecord {
	gaps := []api.MissingRecord{}
	for _, gap := range v.Missing {
		if gap.What == whatTranscripts {
			gaps = append(gaps, api.MissingRecord{Gateway: gap.Point, Why: gap.Why})
		}
	}
	return gaps
}

// readTranscripts merges the files of a snapshot by time, except those of hidden sessions.
func (c *Service) readTranscripts(ctx context.Context, v *api.EvidenceView, hidden transcripts.Hidden) (api.Transcript, error) {
	all := api.Transcript{Steps: []api.TranscriptStep{}, Missing: listTranscriptGaps(v)}
	decoder := &transcriptDecoder{gateways: c.transcripts, evidence: v.ID}
	for _, file := range v.Transcripts {
		if hidden.Has(file.Org, file.Session) {
			all.Missing = slicesx.AppendUnique(all.Missing, transcripts.HiddenGap)
			continue
		}
		steps, why, err := c.readFile(ctx, decoder, file)
		if err != nil {
			return api.Transcript{}, err
		}
		if why != "" {
			all.Missing = append(all.Missing, api.MissingRecord{Why: "the transcript of session " + strconv.Quote(api.Short(file.Session)) + " " + why})
		}
		for i := range steps {
			if hidden.Has(file.Org, steps[i].Parent) {
				steps[i].Parent = ""
			}
		}
		all.Steps = append(all.Steps, steps...)
	}
	slices.SortStableFunc(all.Steps, func(a, b api.TranscriptStep) int { return a.At.Compare(b.At) })
	org := v.Transcripts[0].Org
	if !slices.ContainsFunc(v.Transcripts, func(f api.EvidenceTranscript) bool { return f.Org != org }) {
		all.Org = org
	}
	return all, nil
}

// readFile returns the steps in a file, or the end of a sentence that says why it is gone.
func (c *Service) readFile(ctx context.Context, decoder *transcriptDecoder, file api.EvidenceTranscript) (steps []api.TranscriptStep, why string, err error) {
	if file.Erased != "" {
		return nil, "was " + file.DescribeErasure(), nil
	}
	data, err := c.Evidence.Store.Get(file.SHA256)
	if blob.IsLost(err) {
		c.Alarm("the transcript of an evidence snapshot is missing or damaged; restore it from a backup", "evidence", decoder.evidence, "sha256", file.SHA256, "error", err)
		return nil, "is missing or damaged; restore the file with the SHA-256 hash " + file.SHA256 + " from a backup", nil
	}
	if err != nil {
		return nil, "", err
	}
	steps, err = decoder.decode(ctx, data, file.Encrypted)
	return steps, "", err
}
