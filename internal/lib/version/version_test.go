package version

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"strings"
	"testing"

	"golang.org/x/mod/semver"

	"andon/internal/lib/releases"
)

const (
	repository = "../../.."
	commit     = "1a2b3c4d5e6f1a2b3c4d5e6f1a2b3c4d5e6f1a2b"
)

func readFile(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func TestNumber_IsThatOfTheChart(t *testing.T) {
	chart := readFile(t, repository+"/packaging/helm/andon/Chart.yaml")
	for _, line := range []string{"version: " + Number, `appVersion: "` + Number + `"`} {
		if !strings.Contains(chart, "\n"+line+"\n") {
			t.Errorf("Chart.yaml lacks the line %s", line)
		}
	}
}

// With a recorded release's number, later builds would claim to be that release, and their packages would sort before it.
func TestNumber_IsAboveEveryRecordedRelease(t *testing.T) {
	for _, release := range releases.All {
		if semver.Compare(releaseTag, "v"+release.Name) <= 0 {
			t.Errorf("Release %s is recorded, but Number is %s. Raise Number and the chart's version.", release.Name, Number)
		}
	}
}

func TestBuild_FromGoBuild(t *testing.T) {
	for _, c := range []struct{ module, revision, modified, want string }{
		{releaseTag, commit, "false", Number},
		{releaseTag + "+dirty", commit, "true", Number + "+1a2b3c4d5.modified"},
		{"v0.0.0-20270103100000-1a2b3c4d5e6f", commit, "false", Number + "+1a2b3c4d5"},
		{"(devel)", "", "", Number + "+unknown"},
	} {
		info := debug.BuildInfo{Main: debug.Module{Version: c.module}}
		info.Settings = []debug.BuildSetting{{Key: "vcs.revision", Value: c.revision}, {Key: "vcs.modified", Value: c.modified}}
		if got := readBuildInfo(&info).String(); got != c.want {
			t.Errorf("The module version %s gives %s, want %s.", c.module, got, c.want)
		}
	}
}

func TestBuild_FromCheckoutAndArchive(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("Git is not installed.")
	}
	source, err := filepath.Abs(repository)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	run := func(script string) string {
		t.Helper()
		cmd := exec.Command("sh", "-ec", script)
		cmd.Dir = dir
		cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "SOURCE=" + source, "GIT_CONFIG_NOSYSTEM=1"}
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", script, err, out)
		}
		return strings.TrimSpace(string(out))
	}
	readCheckout := func() Build { return ParseStamp(run(`sh "$SOURCE/.ci/version.sh"`)) }
	if got := readCheckout(); got != (Build{}) {
		t.Errorf("A folder without Git gives %+v.", got)
	}
	if !strings.HasPrefix(archiveStamp, "$") {
		t.Skip("This source is an archive, in which Git has already replaced the stamp.")
	}
	run(`git init -q; git config user.name acme; git config user.email dev@acme.example; cp "$SOURCE/.gitattributes" .
		mkdir -p internal/lib/version; cp "$SOURCE/internal/lib/version/version.go" internal/lib/version; git add .`)
	stampInSource := regexp.MustCompile(`const archiveStamp = "(.*)"`)
	for _, step := range []struct{ script, want string }{
		{"git commit -qm first; git tag v0.0.1", Number + "~git"},
		{"git commit -qm second --allow-empty; git tag " + releaseTag + "-rc1", Number + "~git"},
		{"git tag " + releaseTag, Number},
		{"git commit -qm third --allow-empty", Number + "+git"},
	} {
		run(step.script)
		build := readCheckout()
		if got := build.PackageVersion("deb"); !strings.HasPrefix(got, step.want) || build.IsRelease() != (step.want == Number) {
			t.Errorf("After %q, the package has the version %s, want %s.", step.script, got, step.want)
		}
		archived := stampInSource.FindStringSubmatch(run("git archive HEAD | tar -xO"))[1]
		if ParseStamp(archived) != build {
			t.Errorf("After %q, an archive has the stamp %s, but the checkout is %+v.", step.script, archived, build)
		}
	}
	run("git checkout -q " + releaseTag + "; touch new.go")
	if got, want := readCheckout().String(), Number+"+"+run("git rev-parse HEAD")[:9]+".modified"; got != want {
		t.Errorf("A modified release has the version %s, want %s.", got, want)
	}
}

func TestBuild_PackageVersions(t *testing.T) {
	ascending := []struct{ stamp, debAndRPM, apk string }{
		{",1798970400,", "~git20270103100000.1a2b3c4d5", "_pre20270103100000"},
		{",1798970401,,modified", "~git20270103100001.1a2b3c4d5.modified", "_pre20270103100001"},
		{",1798970402," + releaseTag, "", ""},
		{",1798970403," + releaseTag + "-1-g1a2b3c4", "+git20270103100003.1a2b3c4d5", "_p20270103100003"},
	}
	debs := []string{"0.0.0.3600", "0.6.0"}
	for _, c := range ascending {
		build := ParseStamp(commit + c.stamp)
		for format, suffix := range map[string]string{"deb": c.debAndRPM, "rpm": c.debAndRPM, "apk": c.apk} {
			if got := build.PackageVersion(format); got != Number+suffix {
				t.Errorf("The %s has the version %s, want %s.", format, got, Number+suffix)
			}
		}
		debs = append(debs, build.PackageVersion("deb"))
	}
	if _, err := exec.LookPath("dpkg"); err != nil {
		return
	}
	for i, later := range debs[1:] {
		if err := exec.Command("dpkg", "--compare-versions", debs[i], "lt", later).Run(); err != nil {
			t.Errorf("dpkg does not sort %s before %s: %v", debs[i], later, err)
		}
	}
}
