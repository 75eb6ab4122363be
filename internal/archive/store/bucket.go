package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"path"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/go-kit/log"
	"github.com/minio/minio-go/v7"
	"github.com/thanos-io/objstore"
	"github.com/thanos-io/objstore/providers/azure"
	"github.com/thanos-io/objstore/providers/s3"
)

const (
	// attempts is how often the libraries try a request. Their callers come back anyway, and an
	// operator should soon know what is wrong.
	attempts = 3
	// partBytes is the memory of an upload to S3. An object may have 10,000 parts.
	partBytes = 16 << 20
)

// bucket is a store in S3 or Azure.
type bucket struct {
	objects objstore.Bucket
	prefix  string
	secrets []string // of the options
}

func openBucket(at Location, optionsFile string) (*bucket, error) {
	options, err := readOptions(optionsFile)
	if err != nil {
		return nil, err
	}
	b := &bucket{prefix: at.path, secrets: options.secrets()}
	if at.scheme == "s3" {
		b.objects, err = openS3(at.bucket, options)
	} else {
		b.objects, err = openAzure(at.bucket, options)
	}
	if err != nil {
		return nil, fmt.Errorf("options of %v: %w", at, b.withoutSecrets(err))
	}
	return b, nil
}

func openS3(name string, o options) (objstore.Bucket, error) {
	config := s3.DefaultConfig
	config.Endpoint, config.MaxRetries, config.PartSize, config.PutUserMetadata = "s3.amazonaws.com", attempts, partBytes, nil
	if err := o.decode(&config); err != nil {
		return nil, err
	}
	if config.Bucket != "" && config.Bucket != name {
		return nil, fmt.Errorf("the file names the bucket %q; leave that to the URL", config.Bucket)
	}
	if strings.Contains(config.Endpoint, "://") {
		return nil, errors.New("endpoint must be HOST or HOST:PORT, without a scheme; for HTTP, set insecure: true")
	}
	config.Bucket = name
	return s3.NewBucketWithConfig(log.NewNopLogger(), config, "quorate", nil)
}

func openAzure(name string, o options) (objstore.Bucket, error) {
	config := azure.DefaultConfig
	config.PipelineConfig.MaxTries = attempts
	if err := o.decode(&config); err != nil {
		return nil, err
	}
	if config.ContainerName != "" && config.ContainerName != name {
		return nil, fmt.Errorf("the file names the container %q; leave that to the URL", config.ContainerName)
	}
	config.ContainerName, config.StorageCreateContainer = name, false // a wrong name must not begin a new archive
	return azure.NewBucketWithConfig(log.NewNopLogger(), config, "quorate", nil)
}

// Put implements Store.
func (b *bucket) Put(ctx context.Context, name string, size int64, content io.Reader) error {
	sized := objstore.ObjectSizerReadCloser{ReadCloser: io.NopCloser(content), Size: func() (int64, error) { return size, nil }}
	return b.explain(b.objects.Upload(ctx, path.Join(b.prefix, name), sized))
}

// Get implements Store.
func (b *bucket) Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	r, err := b.objects.GetRange(ctx, path.Join(b.prefix, name), offset, length)
	if err != nil {
		return nil, b.explain(err)
	}
	read := func(into []byte) (int, error) {
		n, err := r.Read(into)
		if !errors.Is(err, io.EOF) {
			err = b.explain(err)
		}
		return n, err
	}
	return struct {
		readFunc
		io.Closer
	}{read, r}, nil
}

// List implements Store.
func (b *bucket) List(ctx context.Context, folder string) (objects []Object, err error) {
	err = b.objects.IterWithAttributes(ctx, path.Join(b.prefix, folder), func(o objstore.IterObjectAttributes) error {
		written, _ := o.LastModified()
		objects = append(objects, Object{Name: b.relative(o.Name), Written: written})
		return nil
	}, objstore.WithRecursiveIter(), objstore.WithUpdatedAt())
	return objects, b.explain(err)
}

// Folders implements Store.
func (b *bucket) Folders(ctx context.Context) (folders []string, err error) {
	err = b.objects.Iter(ctx, b.prefix, func(name string) error {
		if folder, is := strings.CutSuffix(b.relative(name), "/"); is {
			folders = append(folders, folder)
		}
		return nil
	})
	return folders, b.explain(err)
}

func (b *bucket) relative(name string) string {
	return strings.TrimPrefix(strings.TrimPrefix(name, b.prefix), "/")
}

// Delete implements Store.
func (b *bucket) Delete(ctx context.Context, name string) error {
	if err := b.explain(b.objects.Delete(ctx, path.Join(b.prefix, name))); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// explain adds to a library's error what an operator should check.
func (b *bucket) explain(err error) error {
	if err == nil || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	if b.objects.IsObjNotFoundErr(err) {
		return fs.ErrNotExist
	}
	var answer minio.ErrorResponse
	if verbose := (*azcore.ResponseError)(nil); errors.As(err, &verbose) {
		answer.Code, err = verbose.ErrorCode, fmt.Errorf("%d %s", verbose.StatusCode, verbose.ErrorCode)
	} else {
		_ = errors.As(err, &answer)
	}
	err = b.withoutSecrets(err)
	switch answer.Code {
	case "InvalidAccessKeyId", "SignatureDoesNotMatch", "ExpiredToken", "InvalidToken":
		return fmt.Errorf("the store does not accept access_key and secret_key: %w", err)
	case "AuthenticationFailed":
		return fmt.Errorf("the store does not accept the account and its key: %w", err)
	case "AccessDenied", "AuthorizationFailure", "AuthorizationPermissionMismatch":
		return fmt.Errorf("the keys are missing or wrong, or they may not put, get, list and delete the objects: %w", err)
	case "NoSuchBucket", "ContainerNotFound":
		return fmt.Errorf("the bucket %q does not exist: %w", b.objects.Name(), err)
	}
	if strings.Contains(err.Error(), http.ErrSchemeMismatch.Error()) {
		return fmt.Errorf("%w; for plain HTTP, set insecure: true", err)
	}
	return err
}

// withoutSecrets returns an error's text on one line, without the keys and signatures that a
// library or a server may have put into it.
func (b *bucket) withoutSecrets(err error) error {
	text := err.Error()
	for _, secret := range b.secrets {
		text = strings.ReplaceAll(text, secret, "<secret>")
	}
	return errors.New(strings.Join(strings.Fields(signature.ReplaceAllString(text, "sig=<secret>")), " "))
}
