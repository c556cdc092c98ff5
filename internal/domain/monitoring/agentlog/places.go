package agentlog

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Place is a file or a folder to scan.
type Place struct {
	Path string

	// isLog selects the logs among an agent's other files, by their path below the place. If it is nil, the scan tries
	// every file.
	isLog func(path string) bool
}

// ListUsualPlaces returns the folders in which the agents keep their logs, whether or not they exist. It looks at
// nothing but getenv, and leaves out an agent whose folder the variables do not tell.
func ListUsualPlaces(getenv func(string) string) (places []Place) {
	add := func(isLog func(string) bool, base string, below ...string) {
		if base != "" {
			places = append(places, Place{Path: filepath.Join(base, filepath.Join(below...)), isLog: isLog})
		}
	}
	home := cmp.Or(getenv("HOME"), getenv("USERPROFILE"))
	findFolder := func(variable, name string) string {
		if getenv(variable) != "" || home == "" {
			return getenv(variable)
		}
		return filepath.Join(home, name)
	}
	add(hasLines, findFolder("CLAUDE_CONFIG_DIR", ".claude"), "projects")
	add(hasLines, findFolder("CODEX_HOME", ".codex"), "sessions")
	add(hasLines, findFolder("CODEX_HOME", ".codex"), "archived_sessions")
	add(isGeminiChat, findFolder("GEMINI_CLI_HOME", ""), ".gemini", "tmp")
	add(isGeminiChat, findFolder("GEMINI_CLI_HOME", ""), ".cache", ".gemini", "tmp") // in the sandbox of macOS
	return places
}

func hasLines(path string) bool {
	return strings.HasSuffix(path, ".jsonl") || strings.HasSuffix(path, ".jsonl.zst")
}

func isGeminiChat(path string) bool {
	isChat := slices.Contains(strings.Split(filepath.ToSlash(path), "/"), geminiChats)
	return isChat && (hasLines(path) || strings.HasSuffix(path, ".json"))
}

// logFile is a regular file that may be a log.
type logFile struct {
	path     string
	modified time.Time
}

type lister struct {
	files []logFile
	skips []Skip
	seen  map[string]bool // paths without links
}

// listFiles returns the files in some places, each once. The oldest come first, so that a session comes before its forks.
func listFiles(ctx context.Context, places []Place) ([]logFile, []Skip) {
	l := &lister{seen: map[string]bool{}}
	for _, place := range places {
		info, err := os.Stat(place.Path)
		switch {
		case errors.Is(err, fs.ErrNotExist) && place.isLog != nil: // The user does not have this agent.
		case err == nil && info.IsDir():
			l.addFolder(ctx, place, "")
		default:
			l.addFile(place.Path)
		}
	}
	slices.SortStableFunc(l.files, func(a, b logFile) int { return a.modified.Compare(b.modified) })
	return l.files, l.skips
}

// addFolder adds the files in a folder below a place. It follows no link to a folder, which could lead anywhere.
func (l *lister) addFolder(ctx context.Context, place Place, below string) {
	folder := filepath.Join(place.Path, below)
	if ctx.Err() != nil || !l.visit(folder) {
		return
	}
	entries, err := os.ReadDir(folder)
	if err != nil {
		l.skip(folder, describeError(err))
	}
	for _, entry := range entries {
		name := filepath.Join(below, entry.Name())
		path := filepath.Join(place.Path, name)
		switch {
		case entry.IsDir():
			l.addFolder(ctx, place, name)
		case entry.Type()&fs.ModeSymlink != 0 && isFolder(path):
			l.skip(path, "It is a link to a folder. To scan that folder, pass it as an argument.")
		case place.isLog == nil || place.isLog(name):
			l.addFile(path)
		}
	}
}

func isFolder(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

func (l *lister) addFile(path string) {
	if !l.visit(path) {
		return
	}
	info, err := os.Stat(path)
	switch {
	case err != nil:
		l.skip(path, describeError(err))
	case !info.Mode().IsRegular():
		l.skip(path, "It is a pipe, a socket or a device, and not a regular file.")
	default:
		l.files = append(l.files, logFile{path: path, modified: info.ModTime()})
	}
}

// visit reports whether this is the first time that a file or a folder is named, by any path.
func (l *lister) visit(path string) (isFirst bool) {
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		path = resolved
	}
	isFirst = !l.seen[path]
	l.seen[path] = true
	return isFirst
}

func (l *lister) skip(path, reason string) {
	l.skips = append(l.skips, Skip{Path: path, Reason: reason})
}

// describeError returns the reason of a Skip, without the path that the Skip already has.
func describeError(err error) string {
	if pathError, ok := errors.AsType[*fs.PathError](err); ok {
		err = pathError.Err
	}
	return "It could not be read completely: " + err.Error() + "."
}
