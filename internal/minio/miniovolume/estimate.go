package miniovolume

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
)

// EstimateVersions estimates how many versions and delete markers a bucket has after a key, from a random sample of
// about that many keys. What cannot be read counts as nothing. It can miss a large folder among many small ones.
func (v *Volume) EstimateVersions(ctx context.Context, bucket, after string, samples int) int64 {
	return int64(sampler{v, bucket}.folder(ctx, "", after, samples))
}

type sampler struct {
	volume *Volume
	bucket string
}

// folder estimates the versions of the keys that start with base, and whose rest sorts after after.
func (s sampler) folder(ctx context.Context, base, after string, samples int) (versions float64) {
	if ctx.Err() != nil || len(base) > maxPrefixLength {
		return 0
	}
	names, _ := s.volume.list(strings.TrimSuffix(s.bucket+"/"+base, "/")) // a walk reports the error
	if begun, rest, ok := strings.Cut(after, "/"); ok {
		versions = s.folder(ctx, base+begun+"/", rest, samples)
	}
	first, _ := slices.BinarySearch(names, after+"\x00")
	names = names[first:]
	// One name stands for each of these groups of neighbors.
	groups := min(len(names), samples)
	for i := range groups {
		group := names[i*len(names)/groups : (i+1)*len(names)/groups]
		key := base + group[rand.IntN(len(group))]
		versions += float64(len(group)) * s.entry(ctx, key, samples/groups)
	}
	return versions
}

// entry estimates the versions of a listed name and of the keys below it.
func (s sampler) entry(ctx context.Context, key string, samples int) float64 {
	object, _ := s.volume.lookUp(s.bucket, key)
	versions := float64(len(object.Versions))
	switch slash := strings.HasSuffix(key, "/"); {
	case s.volume.format == FormatFS && slash:
		versions += s.folder(ctx, key, "", samples)
	case s.volume.format == FormatXL && !slash:
		versions += s.folder(ctx, key+"/", "", samples)
	}
	return versions
}
