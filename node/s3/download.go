package s3

import "fmt"

// DownloadPolicy returns the stored form of a bucket policy that lets anyone download the
// bucket's objects, but not list them. The bucket name must be valid.
func DownloadPolicy(bucket string) []byte {
	return marked(fmt.Appendf(nil,
		`{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":{"AWS":["*"]},"Action":["s3:GetObject"],"Resource":["arn:aws:s3:::%s/*"]}]}`, bucket))
}
