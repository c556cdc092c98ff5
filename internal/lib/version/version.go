// Package version holds the number of the release, and says which source a program was built from.
//
// Only an unmodified build of the release's tag, such as v0.6.0, has the plain number as its version.
// Every other build adds its commit, as in 0.6.0+1a2b3c4d5.
//
// Import this package only from main packages, so that a new number recompiles little.
package version

import (
	"runtime/debug"
	"strconv"
	"strings"
	"time"
)

// Number is the number of the next release, until that is tagged and recorded in package releases. Raise it then.
// A test keeps the Helm chart equal to it.
const Number = "0.8.0"

const (
	releaseTag        = "v" + Number
	shortCommitLength = 9
)

// stamp is the output of .ci/version.sh, which make passes to the linker.
var stamp string

// archiveStamp has the same form. Git fills it in when it writes a source archive (see .gitattributes).
const archiveStamp = "$Format:%H,%ct,%(describe:tags,match=v[0-9]*,exclude=*-*)$"

// A Build describes the source of a program. The zero value stands for an unknown source.
type Build struct {
	Commit     string
	Date       time.Time // of the commit; it is zero unless the build has a stamp
	IsModified bool      // The working tree had uncommitted changes.

	isTagged   bool // The commit has the release's tag.
	isAfterTag bool // An earlier commit has the release's tag.
}

// Current returns the build of the running program.
func Current() Build {
	if build := ParseStamp(stamp); build.Commit != "" {
		return build
	}
	if build := ParseStamp(archiveStamp); build.Commit != "" {
		return build
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return Build{}
	}
	return readBuildInfo(info)
}

// ParseStamp reads a commit, its time in seconds, the output of git describe and optionally the word "modified",
// separated by commas. For any other text, it returns the zero Build.
func ParseStamp(text string) Build {
	fields := strings.Split(text, ",")
	if len(fields) < 3 {
		return Build{}
	}
	seconds, err := strconv.ParseInt(fields[1], 10, 64)
	if err != nil {
		return Build{}
	}
	return Build{
		Commit:     fields[0],
		Date:       time.Unix(seconds, 0).UTC(),
		IsModified: fields[len(fields)-1] == "modified",
		isTagged:   fields[2] == releaseTag,
		isAfterTag: strings.HasPrefix(fields[2], releaseTag+"-"),
	}
}

// readBuildInfo reads what a plain go build records. With -buildvcs=false, that is nothing.
func readBuildInfo(info *debug.BuildInfo) Build {
	build := Build{isTagged: info.Main.Version == releaseTag}
	for _, setting := range info.Settings {
		switch setting.Key {
		case "vcs.revision":
			build.Commit = setting.Value
		case "vcs.modified":
			build.IsModified = setting.Value == "true"
		}
	}
	return build
}

// IsRelease reports whether the source is exactly that of the release.
func (b Build) IsRelease() bool { return b.isTagged && !b.IsModified }

// String returns the version that the program reports.
func (b Build) String() string {
	if b.IsRelease() {
		return Number
	}
	return Number + "+" + b.formatSource()
}

// FullCommit returns the whole commit, with a suffix if the working tree was modified.
func (b Build) FullCommit() string {
	if b.IsModified {
		return b.Commit + "-modified"
	}
	return b.Commit
}

// PackageVersion returns the version for a package in the format deb, rpm or apk. Package managers sort builds
// before the release's tag below the release, later builds above it, and both by the time of their commit.
func (b Build) PackageVersion(format string) string {
	if b.IsRelease() {
		return Number
	}
	date := b.Date.Format("20060102150405")
	followsRelease := b.isTagged || b.isAfterTag
	switch {
	case format == "apk" && followsRelease: // Alpine's versions have no room for a commit.
		return Number + "_p" + date
	case format == "apk":
		return Number + "_pre" + date
	case followsRelease:
		return Number + "+git" + date + "." + b.formatSource()
	default:
		return Number + "~git" + date + "." + b.formatSource()
	}
}

func (b Build) formatSource() string {
	if b.Commit == "" {
		return "unknown"
	}
	short := b.Commit[:min(len(b.Commit), shortCommitLength)]
	if b.IsModified {
		return short + ".modified"
	}
	return short
}
