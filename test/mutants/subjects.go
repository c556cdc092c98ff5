package main

import (
	"fmt"
	"go/build"
	"path/filepath"
	"strings"
)

// A subject is a part of the safety code.
type subject struct {
	name string
	// sources are patterns for the files to mutate. A file may belong to only one subject.
	sources []string
	// dependents are the packages whose tests run besides those of the sources' own packages.
	dependents []string
}

const (
	app         = "internal/app"
	control     = "internal/control"
	gateway     = "internal/gateway"
	integration = "test/integration"
)

// subjects says what is mutated. Choose its files by what they do, never by how well they are tested.
var subjects = []subject{
	{"decisions", []string{
		"correction/*.go",
		"internal/domain/effect/*.go",
		"internal/gateway/gateway_enforce.go",
		"internal/gateway/gateway_sweep.go",
	}, []string{control, gateway, integration, "internal/control/execution/preview"}},
	{"orders", []string{
		"order/*.go",
		"internal/gateway/follow/*.go",
		"internal/gateway/emergency/*.go",
		"internal/gateway/ruleset/ruleset.go",
	}, []string{control, gateway, integration, "internal/control/platform/trust"}},
	{"ledger", []string{
		"ledger/*.go",
	}, []string{control, "cmd/andon-verify"}},
	{"approvals", []string{
		"authority/*.go",
		"internal/control/core/act.go",
		"internal/control/core/current.go",
		"internal/control/core/review.go",
		"internal/control/execution/approvals/*.go",
		"internal/control/state/approval.go",
		"internal/control/state/authority.go",
		"internal/control/state/consent.go",
		"internal/control/state/eligible.go",
	}, []string{control, "plan"}},
	{"need-to-know", []string{
		"internal/control/platform/fleet/conceal.go",
		"internal/control/records/evidence/conceal.go",
		"internal/control/recovery/appeals/conceal.go",
		"internal/control/state/conceal.go",
		"internal/domain/monitoring/incident/marking.go",
	}, []string{control, "internal/control/records/export"}},
	{"limits", []string{
		"internal/domain/counts/*.go",
		"internal/domain/limit/*.go",
		"internal/gateway/request_08_limits_buckets.go",
		"internal/gateway/request_08_limits.go",
		"internal/gateway/request_08_limits_output.go",
		"internal/gateway/realtime_limits.go",
		"internal/gateway/request_12_respond_tokenlimit.go",
	}, []string{gateway}},
	{"filters", []string{
		"internal/gateway/filter/*.go",
		"internal/gateway/ruleset/filters.go",
		"internal/gateway/request_06_filter.go",
		"internal/gateway/request_12_respond_filter.go",
		"internal/lib/detect/*.go",
	}, []string{gateway, "internal/lib/sensitive"}},
	{"holds", []string{
		"internal/control/execution/holds/*.go",
		"internal/control/state/hold.go",
		"internal/gateway/hold/*.go",
		"internal/gateway/request_06_filter_hold.go",
		"internal/gateway/request_12_respond_filter_hold.go",
	}, []string{control, gateway}},
	{"gates", []string{
		"internal/control/recovery/restorations/*.go",
		"internal/domain/recovery/*.go",
		"internal/domain/recovery/watch/*.go",
		"internal/gateway/stage/*.go",
		"internal/gateway/request_09_restoration.go",
		"recovery/stage/*.go",
	}, []string{app, control, gateway, integration}},
	{"credentials", []string{
		"internal/control/platform/operators/*.go",
		"internal/control/platform/trust/*.go",
		"internal/domain/people/*.go",
		"internal/gateway/request_02_identify.go",
		"internal/gateway/identity/*.go",
		"internal/lib/credential/*.go",
		"internal/lib/keyring/*.go",
	}, []string{control, gateway}},
}

// listFiles returns the subject's source files that are compiled on this system, without tests.
func (s subject) listFiles() ([]string, error) {
	var files []string
	for _, pattern := range s.sources {
		matches, err := filepath.Glob(pattern)
		if err != nil {
			return nil, err
		}
		if len(matches) == 0 {
			return nil, fmt.Errorf("no file matches %s; correct the table in test/mutants/subjects.go", pattern)
		}
		for _, file := range matches {
			compiled, err := build.Default.MatchFile(filepath.Split(file))
			if err != nil {
				return nil, err
			}
			if compiled && !strings.HasSuffix(file, "_test.go") {
				files = append(files, file)
			}
		}
	}
	return files, nil
}
