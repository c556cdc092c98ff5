package status

import (
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/actuator"
	"andon/internal/domain/execution/stoprows"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// printStatus prints the text of andon status. printSetup prints the steps of the setup, if nothing is more urgent.
func (c *command) printStatus(v *status, showsAll bool, printSetup func()) {
	items := v.Waiting
	var chores string
	if !showsAll {
		items, chores = foldChores(items)
	}
	s := c.newScreen(showsAll)
	s.addItems(items, chores)
	s.addWarnings(v)
	s.addNotes(v)
	if showsAll {
		s.addPrinted(s.addSection(section{isApart: true}), "", func() { c.printOverview(c.Stdout, &v.overview) })
	} else {
		s.addGateways(&v.overview)
		s.addCorrections(v.Corrections)
		s.addPrinted(s.addSection(section{weight: 4, isApart: true}), "", func() { c.printEnforcement(c.Stdout, &v.overview) })
	}
	s.addRecentRequests(v)
	s.addNextStep(chooseNext(items), v.Outages)
	isProblem := func(t api.WaitingItem) bool { return t.Kind != "unlisted" }
	if !slices.ContainsFunc(v.Waiting, isProblem) && len(v.Restorations) == 0 {
		s.addPrinted(s.ending, "", printSetup)
	}
	s.print()
}

// addRecentRequests adds the line with requests, errors and spend, unless a problem needs the space.
func (s *screen) addRecentRequests(v *status) {
	isUrgent := func(t api.WaitingItem) bool { return !t.Chore && t.Kind != "unlisted" }
	if v.Recent != nil && (s.showsAll || !slices.ContainsFunc(v.Waiting, isUrgent)) {
		s.addBlock(s.addSection(section{weight: 1}), s.newTextBlock("note", "", v.Recent.Says+"."))
	}
}

// addWarnings adds what the rest of the status cannot show.
func (s *screen) addWarnings(v *status) {
	s.addPrinted(s.addSection(section{weight: 4}), "warning", func() {
		for _, unread := range v.Unread {
			s.PrintWarning("Could not read %s", term.Prose(term.Tidy(unread)))
		}
		if len(v.Hidden) > 0 {
			s.Printf("Your role does not allow you to see: %s.\n", strings.Join(slicesx.Map(v.Hidden, words.NameOverviewPart), ", "))
		}
	})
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
	s.addPrinted(part, "note", func() {
		if len(v.OnCall) > 0 {
			s.Printf("On call: %s\n", v.describeOnCall())
		}
		if len(v.Drills) > 0 && v.Drills[0].Last != nil {
			s.Printf("Halt drill: %s\n", term.Prose(v.Drills[0].Text()))
		}
	})
}

// addGateways adds the control planes of a cluster, and the gateways that have a problem.
func (s *screen) addGateways(o *overview) {
	s.addTable(tabulateNodes(&o.Cluster), 1, func(int) string { return "control plane" })
	rows := s.tabulateGateways(slicesx.Filter(o.Points, hasProblem), o.Revision)
	dropColumns(rows, "LATEST", "RECEIVED", "LEASE", "REQUESTS", "CREDENTIAL")
	s.addTable(rows, 1, func(int) string { return "gateway" })
	s.addPrinted(s.addSection(section{weight: 4}), "warning", func() { s.warnOfUnrecordedOrders(s.Stdout, o.Points) })
}

// correctionNouns are the groups in which the status lists and counts corrections, the worst first.
var correctionNouns = []string{"failed correction", "unverified correction", "other correction"}

// rankCorrection returns an index of correctionNouns.
func rankCorrection(v *api.Correction) int {
	switch api.Verdict(describeVerdict(v)) {
	case api.VerdictFailed:
		return 0
	case api.VerdictDoubtful, api.VerdictPending:
		return 1
	}
	return 2
}

func compareVerdicts(a, b api.Correction) int { return rankCorrection(&a) - rankCorrection(&b) }

// stopsModels reports whether a correction is a stop of models, and not only a stop of certain callers or agents.
func stopsModels(v *api.Correction) bool {
	if v.Kind != correction.Stop || v.IsOfAgents() {
		return false
	}
	return v.Scope.Has(correction.DimModels|correction.DimVersions) || !v.Scope.NamesCallers()
}

// compareImportance puts stops of models first, so that many blocks of single users cannot push one off the screen.
func compareImportance(a, b api.Correction) int {
	switch {
	case stopsModels(&a) == stopsModels(&b):
		return compareVerdicts(a, b)
	case stopsModels(&a):
		return -1
	}
	return 1
}

func (s *screen) addCorrections(all []api.Correction) {
	sorted := stoprows.Merge(all)
	slices.Reverse(sorted) // The newest ones belong to the current incident.
	slices.SortStableFunc(sorted, compareImportance)
	rows := s.tabulateCorrections(sorted)
	dropColumns(rows, "OPERATOR", "REASON")
	ends := slices.Index(rows[0], "ENDS")
	if !slices.ContainsFunc(rows[1:], func(row []string) bool { return row[ends] != endsWhenLifted }) {
		dropColumns(rows, "ENDS")
	}
	s.addTable(rows, 6, func(row int) string { return correctionNouns[rankCorrection(&sorted[row])] })
	s.addPrinted(s.addSection(section{weight: 2}), "warning", func() { s.warnOfUnspared(s.Stdout, sorted) })

	part := s.addSection(section{heading: []term.Text{term.TextOf("Doubts:")}, weight: 3, isApart: true})
	for _, doubt := range s.groupDoubts(all) {
		b := s.newTextBlock("doubt", "  ", doubt.text)
		b.appendCommand(doubt.command)
		s.addBlock(part, b)
	}
}

func (s *screen) addNextStep(next api.WaitingItem, outages []api.Outage) {
	s.addPrinted(s.ending, "", func() {
		for _, o := range outages {
			if next.Kind == "outage" && next.ID == o.Model {
				s.PrintHints(o.Hints)
			}
		}
		if next.Step != nil && next.Step.Action.Command() != "" {
			s.PrintStep(next.Step, "")
		} else {
			s.PrintNextText(term.ActionOr(next.Action, next.Do))
		}
	})
}

// addPrinted adds a block for each line that a function prints, so that the status shares its sentences with other
// commands.
func (s *screen) addPrinted(part *section, noun string, write func()) {
	var printed strings.Builder
	stdout := s.Stdout
	s.Stdout = &printed
	write()
	s.FlushFooter()
	s.Stdout = stdout
	for line := range strings.Lines(printed.String()) {
		if line != "\n" || noun == "" {
			s.addBlock(part, s.convertLine(noun, strings.TrimSuffix(line, "\n")))
		}
	}
}

func (s *screen) convertLine(noun, line string) block {
	if strings.HasPrefix(line, commandIndent+words.Command()) {
		return block{lines: []term.Text{term.TextOf(line)}}
	}
	label, rest, _ := strings.Cut(line, ": ")
	if strings.HasPrefix(line, commandIndent) { // Only the first of several hints has the label.
		label = "hint"
	}
	switch label {
	case "next":
		b := block{lines: []term.Text{term.Textf("next: %s", term.Heading(rest))}}
		prefix := "next: "
		for _, piece := range wrapCommand(rest, screenColumns-len(commandIndent)) {
			b.brief = append(b.brief, term.Textf("%s%s", prefix, term.Heading(piece)))
			prefix = commandIndent
		}
		return b
	case "hint":
		if s.showsAll {
			return s.newTextBlock("hint", "", line)
		}
		purpose, _, hasCommand := strings.Cut(line, ": "+words.Command()+" ")
		b := s.newTextBlock("hint", "", purpose)
		b.brief = nil // A hint is useless without its command.
		if hasCommand {
			for _, piece := range wrapCommand(strings.TrimPrefix(line, purpose+": "), screenColumns-len(commandIndent)) {
				b.appendCommand(piece)
			}
		}
		return b
	}
	b := s.newTextBlock(noun, "", line)
	if label == "warning" {
		paintWord(&b, term.Warning)
	}
	return b
}
