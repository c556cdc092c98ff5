package cloudauth

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/aws/smithy-go/logging"

	"andon/internal/gateway/settings"
	"andon/internal/gateway/upstream"
)

// maxClockSkew is the difference between two clocks from which it explains a rejected signature. AWS allows five minutes.
const maxClockSkew = 4 * time.Minute

// awsCloud signs requests with SigV4.
type awsCloud struct {
	auth settings.Auth
	skew atomic.Int64 // how far AWS's clock is ahead of this machine's, in nanoseconds
}

func (a *awsCloud) fetch(ctx context.Context) (*credential, error) {
	cfg, err := config.LoadDefaultConfig(ctx, config.WithRegion(a.auth.Region), config.WithLogger(logging.Nop{}))
	if err != nil {
		return nil, fmt.Errorf("cannot read the AWS configuration: %w", err)
	}
	if cfg.Region == "" {
		return nil, errors.New("the AWS region is unknown. Set auth.region on the upstream")
	}
	provider := cfg.Credentials
	if a.auth.Role != "" {
		provider = stscreds.NewAssumeRoleProvider(sts.NewFromConfig(cfg), a.auth.Role, func(o *stscreds.AssumeRoleOptions) {
			o.RoleSessionName, o.Duration = "andon", time.Hour // Every role allows an hour.
		})
	}
	keys, err := provider.Retrieve(ctx)
	if err != nil {
		return nil, fmt.Errorf("cannot get AWS credentials: %w", err)
	}
	signers := &sync.Pool{New: func() any { return v4.NewSigner() }} // Requests would share the lock of a single signer.
	fresh := &credential{authorize: func(req *upstream.Outbound) {
		signer := signers.Get().(*v4.Signer)
		a.sign(signer, req, keys, cfg.Region)
		signers.Put(signer)
	}}
	if keys.CanExpire {
		fresh.expires = keys.Expires
	}
	return fresh, nil
}

// sign adds a signature of the exact path and body. Of the headers, it covers only the content type and AWS's own,
// because a forward proxy may change others.
func (a *awsCloud) sign(signer *v4.Signer, req *upstream.Outbound, keys aws.Credentials, region string) {
	// An opaque URL keeps the path's escaping, and without a scheme the signer does not drop a default port from the host.
	target := &url.URL{Opaque: "//" + req.Host.Name + string(req.Path), RawQuery: req.Query}
	signed := &http.Request{Method: req.Method, URL: target, Host: req.Host.Name, Header: http.Header{}}
	for _, f := range req.Header {
		if name := http.CanonicalHeaderKey(f.Name); name == "Content-Type" || strings.HasPrefix(name, "X-Amz") {
			signed.Header.Add(name, f.Value)
		}
	}
	sum, now := sha256.Sum256(req.Body), time.Now().Add(time.Duration(a.skew.Load()))
	if signer.SignHTTP(context.Background(), keys, signed, hex.EncodeToString(sum[:]), a.auth.Service, region, now) != nil {
		return // The signer does no I/O and has no reason to fail. If it does, AWS rejects the request.
	}
	for _, name := range [...]string{"Authorization", "X-Amz-Date", "X-Amz-Security-Token"} {
		if value := signed.Header.Get(name); value != "" {
			req.AddHeader(name, value)
		}
	}
}

// diagnose compares AWS's clock with the time in the request's own signature. Another request may have corrected
// the skew since then.
func (a *awsCloud) diagnose(req *upstream.Outbound, resp *http.Response) remedy {
	if theirs, err := http.ParseTime(resp.Header.Get("Date")); err == nil && theirs.Sub(findSigningTime(req)).Abs() > maxClockSkew {
		a.skew.Store(int64(time.Until(theirs)))
		return signAgain
	}
	if strings.HasPrefix(resp.Header.Get("X-Amzn-Errortype"), "AccessDenied") { // The credentials are valid, but lack a permission.
		return noRemedy
	}
	return fetchAgain
}

func findSigningTime(req *upstream.Outbound) (at time.Time) {
	for _, f := range req.Header {
		if f.Name == "X-Amz-Date" {
			at, _ = time.Parse("20060102T150405Z", f.Value)
		}
	}
	return at
}
