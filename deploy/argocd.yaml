# Argo CD health check for PriceNetworks, so that syncs wait until a network is ready. Install with:
#   kubectl patch configmap argocd-cm -n argocd --patch-file deploy/argocd.yaml
data:
  resource.customizations.health.gossip-price.io_PriceNetwork: |
    local conditions = {}
    local status = obj.status or {}
    if status.observedGeneration == obj.metadata.generation then
      for _, condition in ipairs(status.conditions or {}) do
        conditions[condition.type] = condition
      end
    end
    local ready = conditions.Ready
    if ready == nil then
      return {status = "Progressing", message = "waiting for the operator to reconcile this generation"}
    end
    local health = {status = "Progressing", message = ready.message}
    if obj.spec.paused then
      health.status = "Suspended"
    elseif ready.status == "True" then
      health.status = "Healthy"
    elseif conditions.Stalled.status == "True" or conditions.PricesFlowing.status == "False" then
      health.status = "Degraded"
    end
    -- Ready stays True when data is lost or about to be, because prices are still signed.
    for _, name in ipairs({"HistoryIntact", "ClaimsIntact"}) do
      local intact = conditions[name]
      if intact ~= nil and intact.status == "False" then
        health = {status = "Degraded", message = intact.message}
      end
    end
    return health
