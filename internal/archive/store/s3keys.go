package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"sync/atomic"
	"time"

	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	awsconfig "github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/endpointcreds"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/thanos-io/objstore/providers/s3"
)

// s3Keys provides the keys of a bucket. Unlike minio-go's chain of providers, it keeps their errors.
type s3Keys struct {
	resolver[credentials.Value]
	static  credentials.Value // of the options; then there are no sources
	sources []source[credentials.Value]
	// optional means that nothing asks for a role, so the bucket may be one that needs no keys.
	optional bool

	current atomic.Pointer[fetchedKeys]
	missing atomic.Pointer[credentialsError] // why requests are unsigned, while current is nil
}

type fetchedKeys struct {
	credentials.Value
	source  string
	renewAt time.Time
}

func newS3Keys(c s3.Config) *s3Keys {
	k := &s3Keys{resolver: resolver[credentials.Value]{wait: credentialsWait}}
	switch role, configured := awsRoleName(); {
	case c.AccessKey != "":
		k.static = credentials.Value{AccessKeyID: c.AccessKey, SecretAccessKey: c.SecretKey, SessionToken: c.SessionToken, SignerType: credentials.SignatureV4}
	case c.AWSSDKAuth:
		k.add("the AWS SDK's profile or role (aws_sdk_auth)", func(ctx context.Context) (credentials.Value, error) { return keysOfSDK(ctx, c.Region) })
	default:
		k.optional = !configured
		k.add("AWS_ACCESS_KEY_ID", keysOfEnvironment)
		k.add("the AWS credentials file", keysOfFile)
		k.add(role, func(context.Context) (credentials.Value, error) { return keysOfRole(c.STSEndpoint) })
	}
	return k
}

// add appends a source. Its keys are kept even if no request waits for them any more.
func (k *s3Keys) add(name string, fetch func(context.Context) (credentials.Value, error)) {
	k.sources = append(k.sources, source[credentials.Value]{name, func(ctx context.Context) (credentials.Value, error) {
		keys, err := fetch(ctx)
		if err == nil {
			k.current.Store(&fetchedKeys{Value: keys, source: name, renewAt: keys.Expiration.Add(-time.Until(keys.Expiration) / 5)})
		}
		return keys, err
	}})
}

// await returns the keys for a request. Keys that expire are renewed in the background, so a short
// outage of the role fails no request. Other keys are read again, since their file may change.
func (k *s3Keys) await(ctx context.Context) (credentials.Value, error) {
	if len(k.sources) == 0 {
		return k.static, nil
	}
	current := k.current.Load()
	if current != nil && time.Until(current.Expiration) > time.Minute {
		if time.Now().After(current.renewAt) {
			k.start(ctx, k.sources)
		}
		return current.Value, nil
	}
	keys, err := k.get(ctx, k.sources...)
	if failed, is := errors.AsType[*credentialsError](err); is && k.optional && current == nil {
		k.missing.Store(failed)
		return credentials.Value{SignerType: credentials.SignatureAnonymous}, nil
	}
	return keys, err
}

// origin names the source of the last keys, or says why there never were any.
func (k *s3Keys) origin() (string, *credentialsError) {
	if current := k.current.Load(); current != nil {
		return current.source, nil
	}
	return "", k.missing.Load()
}

// Retrieve implements credentials.Provider. It gets no context, so each operation calls await first.
func (k *s3Keys) Retrieve() (credentials.Value, error) {
	return k.await(context.Background()) //nolint:forbidigo // see above
}

// RetrieveWithCredContext implements credentials.Provider.
func (k *s3Keys) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	return k.Retrieve()
}

// IsExpired implements credentials.Provider. It turns the library's cache off.
func (*s3Keys) IsExpired() bool { return true }

func keysOfEnvironment(context.Context) (credentials.Value, error) {
	keys, err := new(credentials.EnvAWS).RetrieveWithCredContext(nil)
	if keys.AccessKeyID == "" && keys.SecretAccessKey == "" {
		return keys, errNotConfigured
	}
	return keys, err
}

// keysOfFile reports only the errors of a credential_process. Those of the file's parser quote its lines.
func keysOfFile(context.Context) (credentials.Value, error) {
	keys, err := new(credentials.FileAWSCredentials).RetrieveWithCredContext(nil)
	_, exited := errors.AsType[*exec.ExitError](err)
	switch path, _ := errors.AsType[*fs.PathError](err); {
	case exited, errors.Is(err, exec.ErrNotFound), path != nil && path.Op == "fork/exec":
		return keys, fmt.Errorf("credential_process: %w", err)
	case keys.AccessKeyID == "" && keys.SecretAccessKey == "":
		return keys, errNotConfigured
	}
	return keys, err
}

// awsRoleName names the role that credentials.IAM chooses, and reports whether the environment asks for it.
func awsRoleName() (name string, configured bool) {
	switch {
	case os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "":
		return "the role " + cmp.Or(os.Getenv("AWS_ROLE_ARN"), "of the token") + " (web identity)", true
	case os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") != "", os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI") != "":
		return "the container's role (EKS Pod Identity or ECS)", true
	}
	return "the machine's role (EC2 instance metadata)", false
}

func keysOfRole(endpoint string) (credentials.Value, error) {
	var transport statusTransport
	role := credentials.IAM{Client: &http.Client{Transport: &transport, Timeout: credentialsTimeout}, Endpoint: endpoint}
	keys, err := role.RetrieveWithCredContext(nil)
	if err == nil && (keys.AccessKeyID == "" || keys.SecretAccessKey == "") {
		err = errors.New("the response has no keys")
	}
	if err != nil && transport.last != "" {
		err = fmt.Errorf("%s: %w", transport.last, err)
	}
	return keys, err
}

// statusTransport notes the last response. For a proxy's error page, minio-go says only "EOF".
type statusTransport struct{ last string }

// RoundTrip implements http.RoundTripper.
func (t *statusTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	t.last = ""
	response, err := http.DefaultTransport.RoundTrip(r)
	if err == nil {
		t.last = fmt.Sprintf("%s answers %d", r.URL.Host, response.StatusCode)
	}
	return response, err
}

func keysOfSDK(ctx context.Context, region string) (credentials.Value, error) {
	// The SDK hides the context's deadline from its providers, so their connections would stay open.
	client := awshttp.NewBuildableClient().WithTimeout(credentialsTimeout)
	config, err := awsconfig.LoadDefaultConfig(ctx, awsconfig.WithRegion(region), awsconfig.WithHTTPClient(client),
		awsconfig.WithEndpointCredentialOptions(func(o *endpointcreds.Options) { o.HTTPClient = client }))
	if err != nil {
		return credentials.Value{}, err
	}
	keys, err := config.Credentials.Retrieve(ctx)
	if !keys.CanExpire {
		keys.Expires = time.Now().Add(24 * time.Hour) // loading the SDK's files is too slow for each request
	}
	return credentials.Value{
		AccessKeyID: keys.AccessKeyID, SecretAccessKey: keys.SecretAccessKey, SessionToken: keys.SessionToken,
		Expiration: keys.Expires, SignerType: credentials.SignatureV4,
	}, err
}
