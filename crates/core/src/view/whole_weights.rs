//! The snapshot for clients that know only whole weights, if its service has a fraction.

use std::sync::Arc;

use super::lists::Lists;
use super::snapshot::Service;
use crate::records::{Instance, PackedInstance, WeightScale};

impl Service {
    /// This snapshot with all weights scaled to whole numbers. It is the same one unless a weight is a fraction.
    #[doc(hidden)]
    pub fn with_whole_weights(self: Arc<Self>) -> Arc<Self> {
        let Some(cache) = self.whole_weights() else { return self };
        let scaled = cache.get_or_init(|| {
            let instances: Vec<_> = self.packed().map(|one| one.instance.unpack()).collect();
            let scale = WeightScale::of(instances.iter().map(|instance| &**instance));
            (!scale.is_neutral()).then(|| self.scaled(scale))
        });
        scaled.clone().unwrap_or(self)
    }

    fn scaled(self: &Arc<Self>, scale: WeightScale) -> Arc<Self> {
        let name = Arc::clone(self.name());
        if self.own_packed().len() == 0 {
            let parts = self.parts().iter().map(|part| part.scaled(scale)).collect();
            return Arc::new(Self::combined(name, self.scope().clone(), parts));
        }
        let mut packed = Lists::default();
        for mut one in self.packed().cloned() {
            let instance = Arc::unwrap_or_clone(one.instance.unpack());
            let (scaled, unscaled) = (scale.weight(&instance), instance.weight.to_string());
            let copy = instance.with_weight(scaled).with_meta(Instance::UNSCALED_WEIGHT, unscaled);
            one.instance = PackedInstance::from(Arc::new(copy));
            packed.put(one);
        }
        let part = Self::part(name, self.scope().clone(), packed, self.kept(), self.revision());
        Arc::new(part.with_loopback(self.has_loopback()))
    }
}
