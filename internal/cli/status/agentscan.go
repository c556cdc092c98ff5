package status

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"andon/internal/cli/term"
	"andon/internal/domain/execution/ready"
	"andon/internal/domain/monitoring/agentlog"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// A terminal shows only so many findings and skipped files. A file or a pipe gets them all.
const (
	maxShownFindings = 20
	maxShownSkips    = 5
)

func (c *command) scanAgentsCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "scan [PATH…]",
		Short: "Find dangerous calls and loops in this machine's agent logs",
		Long: `Read the session logs of Claude Code, Codex and Gemini CLI, and list the dangerous tool calls and
the loops in them. The scan needs no server or login, sends nothing and writes nothing.

Each PATH is a file or a folder. By default, the scan reads these folders:

  ~/.claude/projects            moved by CLAUDE_CONFIG_DIR
  ~/.codex/sessions             moved by CODEX_HOME, as is archived_sessions
  ~/.gemini/tmp                 moved by GEMINI_CLI_HOME

It applies the same rules as a filter with --ready. A loop is a cycle of one to five calls that is
repeated ten times. A damaged or unknown file counts as skipped. Findings do not change the exit code.`,
		Example: `  andon agents scan
  andon agents scan ~/.codex/sessions/2026 -o json`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, paths []string) error { return c.scanAgents(cmd.Context(), paths) },
	}
	term.MarkOffline(cmd)
	return cmd
}

func (c *command) scanAgents(ctx context.Context, paths []string) error {
	places, err := c.choosePlaces(paths)
	if err != nil {
		return err
	}
	ticker := c.NewTicker("Scanning")
	report, err := agentlog.Scan(ctx, places, func(p agentlog.Progress) {
		ticker.Tick(fmt.Sprintf("%s of %s, %s", words.Number(int64(p.FilesDone)),
			formatCount(p.Files, "file"), formatCount(p.Calls, "tool call")))
	})
	ticker.End()
	if err != nil {
		return err
	}
	if c.Output == "json" {
		for _, skip := range report.Skips {
			c.Eprintf("%s Skipped %s: %s\n", term.Warning, words.EscapeLine(skip.Path), skip.Reason)
		}
		if report.Unknown > 0 {
			c.Eprintf("%s %s\n", term.Warning, describeUnknownRecords(report))
		}
		return c.JSON(report)
	}
	c.printFindings(report.Findings)
	c.printSkips(report.Skips)
	if report.Unknown > 0 {
		c.PrintWarning("%s", describeUnknownRecords(report))
		c.Printf("\n")
	}
	c.printScanSummary(report, places)
	return nil
}

func (c *command) choosePlaces(paths []string) (places []agentlog.Place, err error) {
	for _, path := range paths {
		if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
			return nil, term.Usagef("Name a session log or a folder with logs, or leave out the path to scan the usual folders.",
				"There is no file or folder %s.", words.QuoteInput(path))
		}
		places = append(places, agentlog.Place{Path: path})
	}
	if len(paths) == 0 {
		places = agentlog.ListUsualPlaces(c.Getenv)
	}
	if len(places) == 0 {
		return nil, term.Usagef("Name the folder with the logs, or set HOME.", "Andon cannot find your home folder, because HOME is not set.")
	}
	return places, nil
}

// printFindings prints the findings under their sessions. The session with the latest finding comes last.
func (c *command) printFindings(findings []*agentlog.Finding) {
	if c.Terminal && len(findings) > maxShownFindings {
		c.Printf("Showing the latest %d of %s findings. Use -o json to see all.\n\n", maxShownFindings, words.Number(int64(len(findings))))
		findings = findings[len(findings)-maxShownFindings:]
	}
	type session struct {
		agent agentlog.Agent
		id    string
	}
	var sessions []session
	bySession := map[session][]*agentlog.Finding{}
	width := 0
	for _, finding := range slices.Backward(findings) {
		key := session{finding.Agent, finding.Session}
		if bySession[key] == nil {
			sessions = append(sessions, key)
		}
		bySession[key] = append(bySession[key], finding)
		width = max(width, len(labelFinding(finding)))
	}
	for _, key := range slices.Backward(sessions) {
		place := ""
		if folder := bySession[key][0].Folder; folder != "" {
			place = " in " + words.EscapeLine(folder)
		}
		c.Printf("%s session %s%s\n", term.Heading(key.agent.Title()), words.EscapeLine(key.id), place)
		for _, finding := range slices.Backward(bySession[key]) {
			when := finding.Time.In(c.Now().Location()).Format("2006-01-02 15:04")
			label := fmt.Sprintf("%-*s", width, labelFinding(finding))
			c.Printf("  %s  %s  %s\n", term.Faint(when), term.Caution(label), c.Cut(words.EscapeLine(finding.Command), 70))
		}
		c.Printf("\n")
	}
}

func labelFinding(finding *agentlog.Finding) string {
	if finding.Rule == agentlog.LoopRule {
		return "loop, " + formatCount(finding.Repeats, "time")
	}
	return finding.Rule
}

func (c *command) printSkips(skips []agentlog.Skip) {
	if len(skips) == 0 {
		return
	}
	c.PrintWarning("Skipped all or part of %s:", formatCount(len(skips), "file"))
	for i, skip := range skips {
		if c.Terminal && i == maxShownSkips {
			c.Printf("  and %s more. Use -o json to see all.\n", words.Number(int64(len(skips)-i)))
			break
		}
		c.Printf("  %s: %s\n", words.EscapeLine(skip.Path), skip.Reason)
	}
	c.Printf("\n")
}

// describeUnknownRecords says how many records the scan did not understand, and names some of their kinds.
func describeUnknownRecords(report *agentlog.Report) string {
	return fmt.Sprintf("Andon did not understand %s, so it may have missed tool calls. Unknown kinds include: %s.",
		formatCount(report.Unknown, "record"), words.EscapeLine(strings.Join(report.UnknownKinds, ", ")))
}

func (c *command) printScanSummary(report *agentlog.Report, places []agentlog.Place) {
	if report.Sessions == 0 {
		c.Printf("Andon has checked nothing, because it could read no agent session in:\n")
		for _, place := range places {
			c.Printf("  %s\n", words.EscapeLine(place.Path))
		}
		c.PrintHint("If the logs of Claude Code, Codex or Gemini CLI are elsewhere, pass their folder as an argument.")
		return
	}
	var read []string
	for _, agent := range agentlog.Agents {
		if sessions := report.SessionsByAgent[agent]; sessions > 0 {
			read = append(read, fmt.Sprintf("%s (%s)", formatCount(sessions, agent.Title()+" session"),
				formatCount(report.CallsByAgent[agent], "tool call")))
		}
	}
	c.Printf("Read %s.\n", words.And(read))
	switch {
	case report.Calls == 0:
		c.Printf("Andon has checked nothing. Either no tool was called, or the logs have a format that Andon does not know.\n")
		return
	case len(report.Findings) > 0:
		c.Printf("%s\n", summarizeFindings(report.Findings))
	case report.Skipped > 0 || report.Unknown > 0:
		c.Printf("Found no dangerous calls or loops in what Andon could read.\n")
	default:
		c.Printf("Found no dangerous calls or loops in these logs.\n")
	}
	c.suggestFilter(report.Findings)
}

func summarizeFindings(findings []*agentlog.Finding) string {
	const counted = "A call counts even if it was refused or failed, unless a proxy kept it from the agent."
	dangerous, loops := agentlog.CountFindings(findings)
	switch {
	case dangerous == 0:
		return "Found " + formatCount(loops, "loop") + ". Deliberate polling also looks like a loop."
	case loops == 0:
		return "Found " + formatCount(dangerous, "dangerous call") + ". " + counted
	}
	return fmt.Sprintf("Found %s and %s. %s", formatCount(dangerous, "dangerous call"), formatCount(loops, "loop"), counted)
}

// suggestFilter prints the filter that would have held the dangerous calls, or one with all sets if there were none.
func (c *command) suggestFilter(findings []*agentlog.Finding) {
	sets := slicesx.Filter(ready.Names, func(set string) bool {
		return slices.ContainsFunc(findings, func(finding *agentlog.Finding) bool { return finding.Set == set })
	})
	if len(sets) > 0 {
		c.Printf("With your agents connected to Andon, this filter would have held each dangerous call for your approval.\n")
	} else {
		c.Printf("With your agents connected to Andon, this filter holds future dangerous calls for your approval.\n")
		sets = ready.Names
	}
	c.PrintNext(words.Filter.With("--ready", strings.Join(sets, ","), "--action", "hold", "--all", "--reason", "dangerous commands"))
}

// formatCount is words.Plural with separators, as in "2,707 tool calls".
func formatCount(n int, noun string) string {
	_, nouns, _ := strings.Cut(words.Plural(int64(n), noun), " ")
	return words.Number(int64(n)) + " " + nouns
}
