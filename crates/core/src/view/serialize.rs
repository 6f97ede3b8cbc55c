//! How a program's serde sees a service and its instances.

use serde::ser::{Serialize, SerializeStruct as _, Serializer};

use super::{Service, ServiceInstance};

impl Serialize for ServiceInstance {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut fields = serializer.serialize_struct("ServiceInstance", 3)?;
        fields.serialize_field("instance", &self.instance)?;
        fields.serialize_field("member", &self.member)?;
        fields.serialize_field("is_healthy", &self.is_healthy())?;
        fields.end()
    }
}

impl Serialize for Service {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut fields = serializer.serialize_struct("Service", 2)?;
        fields.serialize_field("name", self.name())?;
        fields.serialize_field("instances", &Vec::from_iter(self.all()))?;
        fields.end()
    }
}
