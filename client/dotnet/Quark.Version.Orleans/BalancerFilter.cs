using Orleans.Serialization.Invocation;

namespace Quark.Version.Orleans;

/// <summary>
/// Keeps Orleans' rebalancer and repartitioner from moving grains between silos that the tracker treats differently.
/// Both deactivate a grain before they ask its placement director, so the director could only drop the grain's state or
/// send it to a third silo.
/// Neither has a hook for this, so the filter stops the calls with which they begin their moves.
/// </summary>
internal sealed class BalancerFilter(
    SiloChoice choice,
    GrainClasses classes,
    TrackerLink link,
    ManifestVersions versions,
    ILocalSiloDetails local
) : IIncomingGrainCallFilter
{
    public Task Invoke(IIncomingGrainCallContext context)
    {
        if (context.TargetContext is not SystemTarget)
        {
            return context.Invoke();
        }

        switch (context.MethodName)
        {
            case "MigrateRandomActivations" when context.Request.GetArgument(0) is SiloAddress other && !IsAlike(other):
                context.Response = Response.Completed;
                return Task.CompletedTask;

            // Only Orleans can make the answer to this call.
            // After an exception, the repartitioner turns to the next silo.
            case "AcceptExchangeRequest" when IsFromUnlikeSilo(context):
                throw new OrleansException(
                    "These two silos exchange no grains now, "
                        + "because their builds or versions differ or one is cordoned, staged or draining"
                );

            default:
                return context.Invoke();
        }
    }

    private static bool HasAllSlots(ServiceBuild? build) => build is null or { Record.Slots: RolloutSlots.Slots };

    private bool IsFromUnlikeSilo(IIncomingGrainCallContext call) =>
        SystemTargetGrainId.TryParse(call.SourceId ?? default, out var sender) && !IsAlike(sender.GetSiloAddress());

    private bool IsAlike(SiloAddress other)
    {
        bool bothAreOpen = choice.IsOpen(local.SiloAddress) && choice.IsOpen(other);
        return bothAreOpen && HasLikeBuild(other) && classes.All.All(grainClass => HasLikeVersion(other, grainClass));
    }

    private bool HasLikeBuild(SiloAddress other) =>
        choice.BuildOn(other) == link.Build || (HasAllSlots(choice.BuildOn(other)) && HasAllSlots(link.Build));

    private bool HasLikeVersion(SiloAddress other, GrainClass grainClass)
    {
        if (link.VersionsOf(grainClass)?.Current is not { } current)
        {
            return true;
        }

        ActorVersion theirs = versions.On(other, grainClass.ActorType) ?? current;
        return theirs == grainClass.Version;
    }
}
