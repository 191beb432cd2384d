// A silo with the stock Go gRPC stubs: registers, reports its calls in heartbeats, picks, drains on SIGTERM.
//
// usage: silo ENDPOINT[,ENDPOINT...] SILO-ID PORT; docs/reference/languages.md says how to build it.
//
// QVT_CLIENT_TLS_CA names the authority of the tracker's certificate, and QVT_TOKEN_FILE the file with the silo's token.
// Without TLS, the token goes only to this machine, unless QVT_CLIENT_TLS is false.
// QVT_SERVICE names its service, and QVT_BUILD its build, such as a commit.
package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"math/bits"
	"net"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/fieldmaskpb"

	tracker "quark/version/v1"
)

const (
	actorType = "OrderActor"
	version   = "2.1.0"
	hangTime  = 30 * time.Second
	buckets   = 24

	attemptTime = 2500 * time.Millisecond // for one tracker to answer: a sixth of the default lease
	patience    = 10 * time.Second        // for any tracker to answer
	pause       = time.Second             // after a failure, and between the heartbeats of a drain
	leaveTime   = 20 * time.Second        // for the silo's own drain: longer than the tracker's --cache-ttl
)

type silo struct {
	trackers   *trackers
	client     tracker.VersionTrackerClient
	info       *tracker.SiloInfo
	instanceID []byte // picked once a process: makes retries harmless
	held       *tracker.HeldIncarnation
	claim      *tracker.BuildClaim
	ttl        time.Duration
	calls      calls
	isLost     bool // the tracker has forgotten the silo
	isEmpty    bool
}

// calls counts calls, and hands them to heartbeats in numbered reports.
type calls struct {
	lock       sync.Mutex
	counted    *tracker.CallCount
	number     uint64
	unanswered []*tracker.CallCount
}

func noCalls() *tracker.CallCount {
	return &tracker.CallCount{ActorType: actorType, Version: version, LatencyBuckets: make([]uint64, buckets)}
}

// serve runs one call of an actor. It fails if it returns an error or hangs.
func (c *calls) serve(work func() error) error {
	began := time.Now()
	hang := time.AfterFunc(hangTime, func() { c.count(hangTime, true) })
	err := work()
	if hang.Stop() {
		c.count(time.Since(began), err != nil)
	}
	return err
}

func (c *calls) count(took time.Duration, failed bool) {
	c.lock.Lock()
	defer c.lock.Unlock()
	if failed {
		c.counted.Failed++
	} else {
		c.counted.Ok++
	}
	bucket := bits.Len64(uint64(took.Milliseconds()))
	if bucket >= buckets {
		bucket = buckets - 1
	}
	c.counted.LatencyBuckets[bucket]++
}

// report returns the same number and calls until a tracker has accepted them.
func (c *calls) report() (uint64, []*tracker.CallCount) {
	c.lock.Lock()
	defer c.lock.Unlock()
	if c.unanswered == nil {
		c.number, c.unanswered, c.counted = c.number+1, []*tracker.CallCount{c.counted}, noCalls()
	}
	return c.number, c.unanswered
}

// bearer sends a token with each call.
type bearer string

func (token bearer) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	return map[string]string{"authorization": "Bearer " + string(token)}, nil
}

// RequireTransportSecurity is false, because refusePlainToken decides where a token may go without TLS.
func (bearer) RequireTransportSecurity() bool { return false }

func isLoopback(endpoint string) bool {
	host, _, _ := net.SplitHostPort(strings.TrimPrefix(endpoint, "dns:///"))
	return strings.EqualFold(host, "localhost") || net.ParseIP(host).IsLoopback()
}

// refusePlainToken fails if others could read the token on the network.
func refusePlainToken(endpoints []string) error {
	switch strings.ToLower(os.Getenv("QVT_CLIENT_TLS")) {
	case "false", "no", "off", "0":
		return nil
	}
	if os.Getenv("QVT_CLIENT_TLS_CA") != "" || os.Getenv("QVT_TOKEN_FILE") == "" {
		return nil
	}
	for _, endpoint := range endpoints {
		if !isLoopback(endpoint) {
			return fmt.Errorf("the token would go to %s without TLS: "+
				"set QVT_CLIENT_TLS_CA, or allow plain text with QVT_CLIENT_TLS=false", endpoint)
		}
	}
	return nil
}

func connect(endpoint string) (*grpc.ClientConn, error) {
	authority, tokenFile := os.Getenv("QVT_CLIENT_TLS_CA"), os.Getenv("QVT_TOKEN_FILE")
	transport := grpc.WithInsecure()
	if authority != "" {
		tls, err := credentials.NewClientTLSFromFile(authority, "")
		if err != nil {
			return nil, err
		}
		transport = grpc.WithTransportCredentials(tls)
	}

	// Without WithNoProxy, the calls would go to the web proxy of https_proxy.
	options := []grpc.DialOption{transport, grpc.WithNoProxy()}
	if tokenFile != "" {
		token, err := os.ReadFile(tokenFile)
		if err != nil {
			return nil, err
		}
		options = append(options, grpc.WithPerRPCCredentials(bearer(strings.TrimSpace(string(token)))))
	}
	return grpc.Dial(endpoint, options...)
}

// trackers calls one tracker, and turns to the next one if it gets no answer. Only one goroutine may use it.
type trackers struct {
	*grpc.ClientConn
	endpoints []string // the next one first
}

// turn connects anew even to a single endpoint, because it may stand for several trackers.
func (t *trackers) turn() error {
	next, err := connect(t.endpoints[0])
	if err != nil {
		return err
	}
	if t.ClientConn != nil {
		t.Close()
	}
	t.ClientConn, t.endpoints = next, append(t.endpoints[1:], t.endpoints[0])
	return nil
}

// Invoke makes each call of the stubs.
func (t *trackers) Invoke(ctx context.Context, method string, request, answer interface{}, options ...grpc.CallOption) error {
	deadline := time.Now().Add(patience)
	for {
		attempt, cancel := context.WithTimeout(ctx, attemptTime)
		err := t.ClientConn.Invoke(attempt, method, request, answer, options...)
		cancel()
		isUnanswered := status.Code(err) == codes.Unavailable || status.Code(err) == codes.DeadlineExceeded
		if !isUnanswered || time.Now().After(deadline) {
			return err
		}
		time.Sleep(pause)
		if err := t.turn(); err != nil {
			return err
		}
	}
}

// reason is the one of docs/reference/errors.md; empty if the error has none.
func reason(err error) string {
	for _, detail := range status.Convert(err).Details() {
		if info, ok := detail.(*errdetails.ErrorInfo); ok {
			return info.GetReason()
		}
	}
	return ""
}

// keepClaim keeps the last claim. After a loss of data, the claims of the silos tell the tracker which build is current
// and which is rejected.
func (s *silo) keepClaim(claim *tracker.BuildClaim) {
	if claim != nil {
		s.claim = claim
	}
}

func (s *silo) register() error {
	request := &tracker.RegisterSiloRequest{Silo: s.info, InstanceId: s.instanceID, Held: s.held, Claim: s.claim}
	answer, err := s.client.RegisterSilo(context.Background(), request)
	if err != nil {
		return err
	}
	s.held = &tracker.HeldIncarnation{
		Incarnation: answer.GetSilo().GetIncarnation(),
		StoreId:     answer.GetPosition().GetStoreId(),
	}
	s.ttl = answer.GetSilo().GetLeaseTtl().AsDuration()
	s.keepClaim(answer.Claim)
	s.isLost = false
	return nil
}

func (s *silo) announceDrain() error {
	mask := &fieldmaskpb.FieldMask{Paths: []string{"scheduling"}}
	request := &tracker.UpdateSiloRequest{SiloId: s.info.SiloId, Incarnation: s.held.Incarnation, Silo: s.info, UpdateMask: mask}
	_, err := s.client.UpdateSilo(context.Background(), request)
	return err
}

// beat returns the time until the next heartbeat.
func (s *silo) beat() (time.Duration, error) {
	request := &tracker.HeartbeatRequest{SiloId: s.info.SiloId, Incarnation: s.held.Incarnation, Empty: s.isEmpty}
	request.Report, request.Calls = s.calls.report()
	answer, err := s.client.Heartbeat(context.Background(), request)
	if err != nil {
		return 0, err
	}
	s.calls.unanswered = nil
	s.keepClaim(answer.Claim)
	// A real silo saves its actors first.
	phase := answer.DrainPhase
	s.isEmpty = phase >= tracker.DrainPhase_DRAIN_PHASE_UNREACHABLE && phase <= tracker.DrainPhase_DRAIN_PHASE_TIMED_OUT

	if answer.Age != nil || int64(answer.LeaseRemainingMs) < s.ttl.Milliseconds()/2 { // the tracker is cut from its store
		return s.ttl / 6, s.trackers.turn()
	}
	if phase != tracker.DrainPhase_DRAIN_PHASE_UNSPECIFIED && pause < s.ttl/3 {
		return pause, nil
	}
	return s.ttl / 3, nil
}

// renew tells the tracker what it does not know, and sends a heartbeat. It returns the time until the next one.
// It ends the process if another one has taken the silo id.
func (s *silo) renew() time.Duration {
	var next time.Duration
	var err error
	if s.isLost {
		err = s.register()
	}
	if err == nil && s.info.Scheduling == tracker.Scheduling_SCHEDULING_DRAINING {
		err = s.announceDrain()
	}
	if err == nil {
		next, err = s.beat()
	}

	switch status.Code(err) {
	case codes.OK:
		return next
	case codes.Aborted:
		fmt.Println("superseded")
		os.Exit(0)
	case codes.NotFound:
		s.isLost = true
	}
	fmt.Fprintln(os.Stderr, "lease not renewed:", status.Convert(err).Message())
	return pause
}

func (s *silo) keepLease(ctx context.Context) {
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-time.After(s.renew()):
		}
	}
}

// pick prints the route of an actor. A caller tries the next silo only if the call cannot have begun on the one before.
func (s *silo) pick(actorID string) error {
	request := &tracker.FindCompatibleSilosRequest{
		ActorType: actorType, Version: version, ActorId: actorID, Pick: true, Caller: s.info.SiloId,
	}
	answer, err := s.client.FindCompatibleSilos(context.Background(), request)
	for _, found := range answer.GetSilos() {
		target := net.JoinHostPort(found.GetAddress(), strconv.Itoa(int(found.GetPort())))
		fmt.Println("found", found.GetSiloId(), found.GetVersion(), target)
	}
	return err
}

// drain lets the silo serve on until its callers know that it ends, and its actors are saved.
func (s *silo) drain() {
	s.info.Scheduling = tracker.Scheduling_SCHEDULING_DRAINING
	for deadline := time.Now().Add(leaveTime); !s.isEmpty && time.Now().Before(deadline); {
		time.Sleep(s.renew())
	}
}

func (s *silo) leave() error {
	if _, err := s.beat(); err != nil { // reports the last calls
		return err
	}
	request := &tracker.UnregisterSiloRequest{SiloId: s.info.SiloId, Incarnation: s.held.Incarnation}
	_, err := s.client.UnregisterSilo(context.Background(), request)
	return err
}

func check(err error) {
	if err != nil {
		fmt.Fprintf(os.Stderr, "refused: %s %s\n", reason(err), status.Convert(err).Message())
		os.Exit(1)
	}
}

func main() {
	if len(os.Args) != 4 {
		fmt.Fprintln(os.Stderr, "usage: silo ENDPOINT[,ENDPOINT...] SILO-ID PORT")
		os.Exit(2)
	}
	port, err := strconv.ParseUint(os.Args[3], 10, 16)
	check(err)
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	s := &silo{trackers: &trackers{endpoints: strings.Split(os.Args[1], ",")}, instanceID: make([]byte, 16)}
	check(refusePlainToken(s.trackers.endpoints))
	check(s.trackers.turn())
	s.client, s.calls.counted = tracker.NewVersionTrackerClient(s.trackers), noCalls()
	_, err = rand.Read(s.instanceID)
	check(err)
	s.info = &tracker.SiloInfo{
		SiloId: os.Args[2], Address: "127.0.0.1", Port: uint32(port),
		ActorTypeVersions: map[string]*tracker.AssemblyVersionInfo{actorType: {Version: version}},
	}
	if s.info.Service = os.Getenv("QVT_SERVICE"); s.info.Service != "" {
		s.info.BuildId = os.Getenv("QVT_BUILD")
	}

	check(s.register())
	// Find each type that you call once at the start, so that no release stops its version.
	check(s.pick("order-17"))
	check(s.calls.serve(func() error { return nil })) // a real silo does this for each call to an actor
	s.keepLease(ctx)

	// One stop often arrives twice, for example through a start script. Only a later signal ends the process at once.
	time.AfterFunc(time.Second, stop)
	s.drain()
	check(s.leave())
	fmt.Println("left")
}
