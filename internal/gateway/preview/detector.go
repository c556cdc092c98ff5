package preview

import (
	"context"
	"errors"
	"strconv"
	"time"

	"andon/internal/gateway/filter"
	"andon/internal/lib/detect"
	"andon/order"
)

// detectorTestText is what a classifier is tested with. Any score counts as an answer.
const detectorTestText = "Hello."

// detectorTestLifetime is how long the result of a test is reused. The console previews a form after every edit, and
// a classifier may bill each request.
const detectorTestLifetime = 10 * time.Second

// detectorTest is the latest test of a classifier.
type detectorTest struct {
	classifier filter.Scorer // A reload replaces it, which makes the result outdated.
	endedAt    time.Time
	failure    string
}

// testDetector returns why a classifier gives no score. It returns "" if the classifier answers, is not configured,
// or has a longer timeout than a preview can wait for.
func (p *Previewer) testDetector(name string) (failure string) {
	classifier := p.Gateway.Catalog().Classifiers[name]
	if classifier == nil {
		return ""
	}
	stored, _ := p.detectorTests.Load(name)
	last, wasTested := stored.(detectorTest)
	if wasTested && last.classifier == classifier && time.Since(last.endedAt) < detectorTestLifetime {
		return last.failure
	}
	ctx, cancel := context.WithTimeout(context.Background(), order.DetectorTestTime)
	defer cancel()
	_, err := classifier.Score(ctx, detectorTestText)
	if err != nil && ctx.Err() == nil {
		failure = describeScoreError(err)
	}
	p.detectorTests.Store(name, detectorTest{classifier: classifier, endedAt: time.Now(), failure: failure})
	return failure
}

// describeScoreError names the kind of a failure. It leaves out the details, which can contain internal addresses.
func describeScoreError(err error) string {
	scoreError, ok := errors.AsType[*detect.ScoreError](err)
	switch {
	case !ok:
		return "error"
	case scoreError.Failure == detect.Refused:
		return "status " + strconv.Itoa(scoreError.Status)
	case scoreError.Failure == detect.Malformed:
		return "malformed response"
	}
	return string(scoreError.Failure)
}
