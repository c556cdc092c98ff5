package status

import (
	"slices"
	"strings"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/actuator"
	"andon/internal/domain/execution/stoprows"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// printStatus prints the text of andon status. setup has no steps if the reader should not see them now.
func (c *command) printStatus(v *status, showsAll bool, setup api.Setup) {
	items := v.Waiting
	var chores string
	if !showsAll {
		items, chores = foldChores(items)
	}
	s := c.newScreen(showsAll)
	s.addItems(items, chores)
	s.addWarnings(v)
	s.addNotes(v)
	if showsAll { // Nothing has to fit, so the full tables are printed between two screens.
		s.print()
		if len(s.listLines()) > 0 {
			c.Printf("\n")
		}
		c.printOverview(c.Stdout, &v.overview)
		s = c.newScreen(showsAll)
	} else {
		s.addGateways(&v.overview)
		s.addCorrections(v.Corrections, v.Summary)
		s.addTexts(s.addSection(section{weight: 4, isApart: true}), "", describeEnforcement(&v.overview)...)
	}
	if v.Budgets != nil {
		s.addTexts(s.addSection(section{weight: 5}), "", v.Budgets.Describe())
	}
	s.addRecentRequests(v)
	s.addNextStep(chooseNext(items), v.Outages)
	s.addSetup(setup, len(v.Corrections) > 0)
	s.print()
}

// addRecentRequests adds the line with requests, errors and spend, unless a problem needs the space.
func (s *screen) addRecentRequests(v *status) {
	isUrgent := func(t api.WaitingItem) bool { return !t.Chore && t.Kind != problem.Unlisted.Name }
	if v.Recent != nil && (s.showsAll || !slices.ContainsFunc(v.Waiting, isUrgent)) {
		s.addBlock(s.addSection(section{weight: 1}), s.newTextBlock("note", "", v.Recent.Says+"."))
	}
}

// addWarnings adds what the rest of the status cannot show.
func (s *screen) addWarnings(v *status) {
	part := s.addSection(section{weight: 4})
	for _, unread := range v.Unread {
		b := s.newTextBlock("warning", "", s.Render(term.Textf("%s Could not read %s", term.Warning, term.Prose(term.Tidy(unread)))))
		paintWord(&b, term.Warning)
		s.addBlock(part, b)
	}
	if len(v.Hidden) > 0 {
		s.addTexts(part, "warning", "Your role does not allow you to see: "+strings.Join(slicesx.Map(v.Hidden, words.NameOverviewPart), ", ")+".")
	}
}

// addNotes adds the facts that need no action.
func (s *screen) addNotes(v *status) {
	part := s.addSection(section{weight: 2})
	for _, r := range v.Restorations {
		if r.State == "running" || r.State == "waiting" { // The others need attention.
			b := s.newTextBlock("restoration", "", "Restoration "+r.ID+" is "+r.State+": "+r.Says+".")
			progress := s.Render(term.Textf("%s.", term.Prose(words.Capital(r.Next.Says))))
			b.lines = append(b.lines, s.wrapLines("  ", progress, screenRows)...)
			s.addBlock(part, b)
		}
	}
	for _, a := range v.Actuators {
		s.addBlock(part, s.newTextBlock("actuator", "", actuator.Describe(&a)))
	}
	if len(v.OnCall) > 0 {
		s.addTexts(part, "note", "On call: "+v.describeOnCall())
	}
	if len(v.Drills) > 0 && v.Drills[0].Last != nil {
		s.addTexts(part, "note", s.Render(term.Textf("Halt drill: %s", term.Prose(v.Drills[0].Text()))))
	}
}

// addGateways adds the control planes of a cluster, and the gateways that have a problem.
func (s *screen) addGateways(o *overview) {
	s.addTable(tabulateNodes(&o.Cluster), 1, func(int) string { return "control plane" })
	rows := s.tabulateGateways(slicesx.Filter(o.Points, hasProblem), o.Revision)
	dropColumns(rows, "LATEST", "RECEIVED", "LEASE", "REQUESTS", "CREDENTIAL")
	s.addTable(rows, 1, func(int) string { return "gateway" })
}

// correctionNouns are the groups in which the status lists and counts corrections.
var correctionNouns = [...]string{stoprows.Failed: "failed correction", stoprows.Unverified: "unverified correction", stoprows.Other: "other correction"}

// summarizeLocally summarizes a complete list of corrections, as the control plane does for a short status.
func summarizeLocally(all []api.Correction) (listed []api.Correction, summary *api.CorrectionSummary) {
	entries := listEntries(all)
	copies := map[string][]string{}
	for _, row := range stoprows.Merge(all) {
		copies[row.ID] = row.Held
	}
	for i := range entries {
		entries[i].Copies = copies[entries[i].ID]
	}
	ids, sum := stoprows.Summarize(entries, screenRows)
	byID := map[string]*api.Correction{}
	for i := range all {
		byID[all[i].ID] = &all[i]
	}
	return slicesx.Map(ids, func(id string) api.Correction { return *byID[id] }), &sum
}

// addCorrections adds the table of corrections and their doubts. If summary is nil, listed has all corrections.
func (s *screen) addCorrections(listed []api.Correction, summary *api.CorrectionSummary) {
	if summary == nil {
		listed, summary = summarizeLocally(listed)
	}
	merged := stoprows.Merge(listed)
	rows := s.tabulateCorrections(merged)
	dropColumns(rows, "OPERATOR", "REASON")
	ends := slices.Index(rows[0], "ENDS")
	if !slices.ContainsFunc(rows[1:], func(row []string) bool { return row[ends] != endsWhenLifted }) {
		dropColumns(rows, "ENDS")
	}
	s.addTable(rows, 6, func(row int) string { return correctionNouns[stoprows.RankAssessment(merged[row].Assessment)] })
	s.countOmitted(correctionNouns[stoprows.Failed], summary.MoreFailed)
	s.countOmitted(correctionNouns[stoprows.Unverified], summary.MoreUnverified)
	s.countOmitted(correctionNouns[stoprows.Other], summary.MoreOther)

	part := s.addSection(section{heading: []term.Text{term.TextOf("Doubts:")}, weight: 3, isApart: true})
	for _, doubt := range summary.Doubts {
		text, command := s.formatDoubt(&doubt)
		b := s.newTextBlock("doubt", "  ", text)
		b.appendCommand(command)
		s.addBlock(part, b)
	}
	s.countOmitted("doubt", summary.MoreDoubts)
}

// addNextStep ends the screen with the hints and the command of an item, if it has a command.
func (s *screen) addNextStep(next api.WaitingItem, outages []api.Outage) {
	var hints []api.Step
	for _, o := range outages {
		if next.Kind == problem.Outage.Name && next.ID == o.Model {
			hints = o.Hints
		}
	}
	if next.Step == nil || next.Step.Action.Command() == "" {
		s.addHints(hints)
		s.addNextCommand(s.Render(term.ActionOr(next.Action, next.Do)))
		return
	}
	s.addHints(slices.Concat(hints, term.ListStepHints(next.Step)))
	sentences, command := s.DescribeStep(next.Step)
	s.addTexts(s.ending, "", slicesx.Map(sentences, s.Render)...)
	s.addNextCommand(command)
}

// addHints adds the options besides the next step. Only the first one has the label.
func (s *screen) addHints(hints []api.Step) {
	label := "hint: "
	for _, hint := range hints {
		s.addBlock(s.ending, s.formatHint(label+words.Capital(hint.Says), hint.Action))
		label = commandIndent
	}
}

// formatHint returns the purpose of a hint with its command, if it has one.
func (s *screen) formatHint(purpose string, action *api.Action) block {
	if action.Command() == "" {
		return s.newTextBlock("hint", "", purpose+".")
	}
	command := s.Render(term.TextOf(action))
	if s.showsAll {
		return s.newTextBlock("hint", "", purpose+": "+command)
	}
	b := s.newTextBlock("hint", "", purpose)
	b.brief = nil // A hint is useless without its command.
	for _, piece := range wrapCommand(command, screenColumns-len(commandIndent)) {
		b.appendCommand(piece)
	}
	return b
}

// addNextCommand adds the "next:" line, unless the command is empty.
func (s *screen) addNextCommand(command string) {
	if command == "" {
		return
	}
	prefix := "next: "
	b := block{lines: []term.Text{term.Textf("%s%s", prefix, term.Heading(command))}}
	for _, piece := range wrapCommand(command, screenColumns-len(commandIndent)) {
		b.brief = append(b.brief, term.Textf("%s%s", prefix, term.Heading(piece)))
		prefix = commandIndent
	}
	s.addBlock(s.ending, b)
}
