package store

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/minio/minio-go/v7"
)

// signature matches the secret part of an Azure URL with a shared access signature.
var signature = regexp.MustCompile(`sig=[^&\s"]+`)

// requestError is a failed request to a bucket. It does not wrap the library's error, which may have keys.
type requestError struct {
	text      string
	temporary bool
}

// Error implements error.
func (e *requestError) Error() string { return e.text }

// IsTemporary reports whether a bucket has throttled a request, failed internally or lost the connection.
func IsTemporary(err error) bool {
	failed, is := errors.AsType[*requestError](err)
	return is && failed.temporary
}

// answerOf returns the HTTP status and the store's code in a library's error. The status is 0 without an answer.
func answerOf(err error) (status int, code string) {
	if answer, is := errors.AsType[*azcore.ResponseError](err); is {
		return answer.StatusCode, answer.ErrorCode
	}
	answer, _ := errors.AsType[minio.ErrorResponse](err)
	return answer.StatusCode, answer.Code
}

// temporary reports whether a retry may succeed after a library's error.
func temporary(err error) bool {
	status, code := answerOf(err)
	switch code {
	case "RequestTimeout", "ExpiredToken", "Throttling", "SlowDown", "InternalError", "BadDigest": // also with status 200 or 400
		return true
	}
	return status == 0 || status == http.StatusRequestTimeout || status == http.StatusTooManyRequests ||
		status >= http.StatusInternalServerError && status != http.StatusNotImplemented && status != http.StatusInsufficientStorage
}

// explain adds to a library's error what an operator should check.
func (b *bucket) explain(err error) error {
	if err == nil {
		return nil
	}
	if errors.Is(err, context.Canceled) {
		return context.Canceled
	}
	status, code := answerOf(err)
	text := b.withoutSecrets(err.Error())
	if _, verbose := errors.AsType[*azcore.ResponseError](err); verbose {
		text = fmt.Sprintf("%d %s", status, code)
	}
	switch code {
	case "InvalidAccessKeyId", "SignatureDoesNotMatch", "ExpiredToken", "InvalidToken":
		text = "the store does not accept access_key and secret_key: " + text
	case "AuthenticationFailed":
		text = "the store does not accept the account and its key: " + text
	case "AccessDenied", "AuthorizationFailure", "AuthorizationPermissionMismatch":
		text = "the keys are missing or wrong, or they may not put, get, list and delete the objects: " + text
	case "NoSuchBucket", "ContainerNotFound":
		text = fmt.Sprintf("the bucket %q does not exist: %s", b.name, text)
	}
	if strings.Contains(text, http.ErrSchemeMismatch.Error()) {
		text += "; for plain HTTP, set insecure: true"
	}
	return &requestError{text: text, temporary: temporary(err)}
}

// withoutSecrets returns a text on one line, without the keys and signatures that a library or a
// server may have put into it.
func (b *bucket) withoutSecrets(text string) string {
	for _, secret := range b.secrets {
		if secret = strings.TrimSpace(secret); len(secret) >= 4 { // a shorter one would be found in any text
			text = strings.ReplaceAll(text, secret, "<secret>")
		}
	}
	return strings.Join(strings.Fields(signature.ReplaceAllString(text, "sig=<secret>")), " ")
}
