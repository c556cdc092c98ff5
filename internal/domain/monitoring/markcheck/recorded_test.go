package markcheck

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"andon/internal/domain/monitoring/mark"
	"andon/internal/lib/publicdata"
)

func TestCheck_MarksNoRecordedResponseAsMalformed(t *testing.T) {
	t.Parallel()
	root := publicdata.Path(t, "vercel-ai-fixtures")
	checked := 0
	err := filepath.WalkDir(root, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || !strings.HasSuffix(name, ".json") && !strings.HasSuffix(name, ".chunks.txt") {
			return err
		}
		data, err := os.ReadFile(name)
		response := string(data)
		if strings.HasSuffix(name, ".json") {
			response = strings.ReplaceAll(response, "\n", "")
		}
		path := guessPath(response)
		if path == "" {
			return err
		}
		source := findSource(t, path)
		source.HasOwnLimit = true
		verdicts := checkResponse(source, response)
		if verdicts.Of(mark.Malformed) != mark.Unchecked {
			checked++
		}
		isBroken := entry.Name() == "spliced-message-start.chunks.txt" // Its first call breaks off.
		if (verdicts.Of(mark.Malformed) == mark.Present) != isBroken || verdicts.Of(mark.Truncated) == mark.Present && !namesLimit(response) {
			t.Errorf("%s has the marks %v", name, verdicts.List())
		}
		return err
	})
	t.Logf("%d recorded responses have tool calls.", checked)
	if err != nil || checked < 20 {
		t.Errorf("only %d responses were checked: %v", checked, err)
	}
}

func guessPath(response string) string {
	for _, api := range [][2]string{{`"candidates"`, "/v1beta/models/m:generateContent"}, {`"choices"`, chatPath},
		{`"stop_reason"`, "/v1/messages"}, {`"response`, "/v1/responses"}} {
		if strings.Contains(response, api[0]) {
			return api[1]
		}
	}
	return ""
}

func namesLimit(response string) bool {
	compact := strings.ReplaceAll(response, " ", "")
	for _, reason := range []string{"length", "max_tokens", "MAX_TOKENS", "max_output_tokens"} {
		if strings.Contains(compact, fmt.Sprintf(`eason":%q`, reason)) {
			return true
		}
	}
	return false
}
