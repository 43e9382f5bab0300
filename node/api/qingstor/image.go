package qingstor

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/url"
	"time"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/api/qingstor/picture"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// Limits of image processing. Together they keep its memory use below 1 GiB per node, for any request.
const (
	maxPictures      = 2        // at a time
	maxPictureSource = 10 << 20 // bytes, as documented
	maxPicturesSent  = 64 << 20 // bytes of results on their way to clients
)

var pictureLimits = picture.Limits{Decoded: 128 << 20, Pixels: 16 << 20, Result: 16 << 20}

// pictureTime limits the processing time of one image, because a JPEG can have any number of scans.
const pictureTime = time.Minute

// errPicturesBusy reports that other requests are using all capacity for image processing.
var errPicturesBusy = errors.New("too many images")

// pictureLimiter limits the pictures that are being processed and the bytes of results that are being sent. It
// shares both limits among clients.
type pictureLimiter struct {
	work *shares.Pool // pictures
	sent *shares.Pool // bytes

	longest time.Duration
}

func newPictureLimiter(queueTimeout time.Duration) *pictureLimiter {
	return &pictureLimiter{work: shares.NewQueue(maxPictures, queueTimeout), sent: shares.NewQueue(maxPicturesSent, queueTimeout), longest: pictureTime}
}

// enter waits for a turn.
func (d *pictureLimiter) enter(ctx context.Context) (leave func(), err error) {
	return d.acquire(ctx, d.work, 1)
}

func (d *pictureLimiter) acquire(ctx context.Context, of *shares.Pool, n int64) (release func(), err error) {
	l := of.Lease(ctx)
	if err := l.Queue(ctx, n); errors.Is(err, shares.ErrBusy) {
		return nil, errPicturesBusy
	} else if err != nil {
		return nil, err
	}
	return l.Release, nil
}

// processImage applies an action to an image and returns the result. It also stores the result if the action requests
// that.
func (c *call) processImage(ctx context.Context) error {
	overrides, err := c.readOverrides()
	if err != nil {
		return err
	}
	action, err := picture.Parse(c.query.get("action"))
	if err != nil {
		return refusePicture(err)
	}
	stamps, err := c.locateStamps(ctx, action)
	if err != nil {
		return err
	}
	if err := c.authoriseSave(ctx, action.SaveTo()); err != nil {
		return err
	}
	source, err := c.openPicture(ctx, c.target())
	if err != nil {
		return err
	}
	info := source.Info()
	if done, err := c.checkConditions(info); done || err != nil {
		return err
	}
	inputs := []*object.Reader{source}
	for _, name := range stamps {
		stamp, err := c.openPicture(ctx, name)
		if err != nil {
			return err
		}
		inputs = append(inputs, stamp)
	}
	result, release, err := c.developed(ctx, source, action, inputs[1:])
	if err != nil {
		return err
	}
	defer release()
	if err := c.saveResult(ctx, action.SaveTo(), result, inputs); err != nil {
		return err
	}
	header := c.w.Header()
	header.Set("Last-Modified", info.Modified.UTC().Format(http.TimeFormat))
	if result.Info != nil {
		return c.json(http.StatusOK, result.Info)
	}
	maps.Copy(header, overrides)
	return api.Document(c.w, http.StatusOK, cmp.Or(overrides.Get("Content-Type"), result.Type), result.Bytes)
}

// developed applies the action. The memory for the result stays reserved until the caller calls release.
func (c *call) developed(
	ctx context.Context, source *object.Reader, action picture.Action, stamps []*object.Reader,
) (r picture.Result, release func(), err error) {
	leave, err := c.pictures.enter(ctx)
	if err != nil {
		return r, nil, err
	}
	defer leave()
	ctx, cancel := context.WithTimeout(ctx, c.pictures.longest)
	defer cancel()
	sourceBytes, err := readPicture(ctx, source)
	if err != nil {
		return r, nil, err
	}
	var stampBytes [][]byte
	for _, stamp := range stamps {
		b, err := readPicture(ctx, stamp)
		if err != nil {
			return r, nil, err
		}
		stampBytes = append(stampBytes, b)
	}
	if r, err = picture.Process(ctx, sourceBytes, action, stampBytes, pictureLimits); err != nil {
		return r, nil, refusePicture(err)
	}
	release, err = c.pictures.acquire(ctx, c.pictures.sent, int64(len(r.Bytes)))
	return r, release, err
}

// refusePicture converts an error of package picture to a refusal. The texts of those errors are safe to show to
// clients.
func refusePicture(err error) error {
	for _, kind := range []error{picture.ErrAction, picture.ErrUnreadable, picture.ErrTooLarge} {
		if errors.Is(err, kind) {
			return object.Refuse(object.ErrInvalid, "%s", err)
		}
	}
	return err
}

// openPicture finds an object that may be processed.
func (c *call) openPicture(ctx context.Context, t object.Target) (*object.Reader, error) {
	o, err := c.readMirrored(ctx, t)
	if err != nil {
		return nil, err
	}
	switch info := o.Info(); {
	case object.Attributes(info.Headers).Encrypted():
		return nil, object.Refuse(object.ErrInvalid, "An encrypted image cannot be processed")
	case info.Size > maxPictureSource:
		return nil, object.Refuse(object.ErrInvalid, "An image larger than %d bytes cannot be processed", maxPictureSource)
	}
	return o, nil
}

// readPicture reads an object from openPicture.
func readPicture(ctx context.Context, o *object.Reader) ([]byte, error) {
	body, err := o.Range(ctx, 0, o.Info().Size)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	b := make([]byte, o.Info().Size)
	_, err = io.ReadFull(body, b)
	return b, err
}

// locateStamps finds the objects that watermark URLs refer to, and checks that the caller may read them. It fetches
// nothing: each URL must refer to an object in this store.
func (c *call) locateStamps(ctx context.Context, action picture.Action) (names []object.Target, err error) {
	for _, text := range action.Stamps() {
		name, err := c.locateURL(ctx, text)
		if err != nil {
			return nil, err
		}
		if err := c.authoriseBeside(ctx, name.Bucket, name.Key, policy.GetObject); err != nil {
			return nil, err
		}
		names = append(names, name)
	}
	return names, nil
}

// locateURL finds the object of a URL as a request to it would: its host is the
// one of this request, or another that clients reach us by.
func (c *call) locateURL(ctx context.Context, text string) (name object.Target, err error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" {
		return name, object.Refuse(object.ErrInvalid, "The watermark image must be given as an HTTP or HTTPS URL")
	}
	host := front.NormalHost(u.Host)
	bound, err := c.Objects.BoundBucket(ctx, host, c.bases)
	if err != nil {
		return name, err
	}
	if bound == "" && !c.bases.Cover(host) && host != front.NormalHost(c.r.Host) {
		return name, object.Refuse(object.ErrInvalid, "The watermark image must be an object in this service")
	}
	a, err := locate(host, cmp.Or(u.EscapedPath(), "/"), c.bases, c.Zone, bound)
	if err != nil {
		return name, err
	}
	if !iam.IsBucketName(a.bucket) {
		return name, metadata.ErrBucketNotFound
	}
	return object.Target{Bucket: a.bucket, Key: a.key, Judge: c.authorizer}, checkKey(a.key)
}

// authoriseSave checks that the caller may store the result.
func (c *call) authoriseSave(ctx context.Context, to *picture.Target) error {
	if to == nil {
		return nil
	}
	if !iam.IsBucketName(to.Bucket) {
		return metadata.ErrBucketNotFound
	}
	if err := checkKey(to.Key); err != nil {
		return err
	}
	return c.authoriseBeside(ctx, to.Bucket, to.Key, policy.CreateObject)
}

// authoriseBeside authorizes access to an object that appears only in the request's image action. No signature
// covers the image action, so the holder of a presigned URL could replace it. A presigned URL therefore has only
// anonymous permissions on such an object, further limited by the key that signed it.
func (c *call) authoriseBeside(ctx context.Context, bucket, key string, do policy.Action) error {
	permissions, err := c.Objects.BucketPermissions(ctx, bucket)
	if err != nil {
		return err
	}
	op := c.newOperation()
	if do == policy.CreateObject {
		op = c.newWrite(nil)
	}
	presigned := c.query.has("signature")
	if !presigned || c.caller != nil && c.caller.Identity != nil {
		if err := c.check(op, do.Need(), permissions, key); err != nil || !presigned {
			return err
		}
	}
	anonymous := *c
	anonymous.caller = nil
	return anonymous.check(op, do.Need(), permissions, key)
}

// saveResult stores a result as PUT Object would, but encrypts it like a copy of the first encrypted input.
func (c *call) saveResult(ctx context.Context, to *picture.Target, r picture.Result, inputs []*object.Reader) (err error) {
	if to == nil {
		return nil
	}
	d := object.Draft{Bucket: to.Bucket, Key: to.Key, Attributes: object.Attributes{"content-type": r.Type}}
	for _, input := range inputs {
		if d.SSE, err = c.Objects.SSEOfCopy(ctx, object.Copy{Bucket: to.Bucket}, input.Info()); err != nil {
			return err
		}
		if d.SSE.Encrypts() {
			break
		}
	}
	_, err = c.Objects.Put(ctx, d, object.Payload{Body: bytes.NewReader(r.Bytes), Size: int64(len(r.Bytes))})
	return err
}
